# Installs a Suanpan cluster, changes it machine by machine, and mends it. docs/operating/deployment.md is the guide.
#
#   ansible-playbook -i inventory.yml deploy.yml [-e VARIABLE=VALUE]...
#
#   suanpan_package  the .deb file. Without it, each machine keeps its package
#   suanpan_init     true bootstraps the cluster, unless the workspace has done that before
#   suanpan_duckdb   DuckDB's program, for the machines of exporters that lack it
#
# The playbook keeps no state. Each step looks at the machine, so an interrupted run can be repeated.

- name: Check the machines, and give each its own keys
  hosts: nodes:gateways:backups:exporters
  gather_facts: false
  any_errors_fatal: true
  become: true
  tasks:
    # Nodes may have joined through another workspace. A cluster that is down must be mended all the same.
    - name: Let the workspace learn the cluster's present nodes
      run_once: true
      delegate_to: localhost
      ansible.builtin.command:
        argv: ["{{ suanpan_program }}", cluster, status, --dir, "{{ suanpan_workspace }}"]
      vars: {ansible_become: false}
      changed_when: false
      failed_when: false

    - name: Read the workspace and the package
      run_once: true
      ansible.builtin.set_fact:
        topology: "{{ lookup('file', suanpan_workspace ~ '/topology.yaml') | from_yaml }}"
        record: "{{ lookup('file', suanpan_workspace ~ '/cluster.json') | from_json }}"
        # Two builds may have the same version number, so packages are compared by their files.
        checksums: >-
          {{ query('lines', 'dpkg-deb --info ' ~ suanpan_package | realpath | quote ~ ' md5sums')
             | select('search', '  (usr/bin|lib/systemd/system)/suanpan') if suanpan_package is defined else [] }}

    - name: Check the inventory
      run_once: true
      ansible.builtin.assert: {that: item.holds, fail_msg: "{{ item.otherwise }}", quiet: true}
      vars:
        listed: "{{ groups.nodes | map('extract', hostvars, 'suanpan_nodes') | flatten }}"
        missing: "{{ topology.nodes | map(attribute='id') | difference(listed) }}"
        dropped: "{{ listed | intersect(record.dropped) }}"
      loop:
        - holds: "{{ record.bootstrap is defined }}"
          otherwise: The workspace's cluster.json lacks the key 'bootstrap'. Use the playbook that was made with it.
        - holds: "{{ not missing }}"
          otherwise: The inventory lacks the nodes {{ missing }}. Add them. To skip a machine, use --limit.
        - holds: "{{ not dropped }}"
          otherwise: The nodes {{ dropped }} are decommissioned. Remove them from the inventory.
        - holds: "{{ listed | unique | length == listed | length }}"
          otherwise: The inventory has a node twice. A node must run on only one machine.
        - holds: "{{ suanpan_package is undefined or checksums | length > 0 }}"
          otherwise: suanpan_package is not a package of Suanpan.
        - holds: >-
            {{ suanpan_duckdb is undefined
               or lookup('pipe', 'head -c 2 ' ~ suanpan_duckdb | realpath | quote ~ ' | tr -cd "#!"') != '#!' }}
          otherwise: suanpan_duckdb is a script, like pip's wrapper. Give the program, such as duckdb_cli/duckdb.
        - holds: >-
            {{ groups.gateways | default([]) | length < 2
               or 'store' in lookup('file', suanpan_workspace ~ '/gateway.yaml') | from_yaml }}
          otherwise: Several gateways must share their messages. Set 'store' in the workspace's gateway.yaml.
      loop_control: {label: "{{ item.holds }}"}

    # This includes the machines that --limit leaves out, because a restart must still wait for their nodes.
    - name: List the services of all machines
      run_once: true
      ansible.builtin.set_fact:
        everywhere: "{{ lookup('template', 'services.yml.j2') | from_yaml }}"

    - name: List the services of each machine
      ansible.builtin.set_fact:
        services: "{{ everywhere | selectattr('host', 'eq', inventory_hostname) }}"
        folders: "{{ everywhere | selectattr('host', 'eq', inventory_hostname) | map(attribute='folder') | unique }}"

    - name: Check the machine
      ansible.builtin.shell: |
        refuse() { echo "$*" >&2; exit 1; }
        revoked() { openssl storeutl -noout -text /dev/stdin | grep 'Serial Number' | sort; }
        for folder in /etc/suanpan{,/regulator}/certificates /var/lib/suanpan/{gateway,backup}/certificates; do
            [ ! -L $folder ] || refuse "$folder is a link. Remove it"
            [ -e $folder/ca.pem ] || continue
            # While the certificate authority is replaced, the old and the new ca.pem have a certificate in common.
            tr -d '\n' <$folder/ca.pem | grep -qFf <(tr -d '\n' <<<"$AUTHORITY" | grep -oE '[^-]{100,}') \
                || refuse "$folder/ca.pem is of another cluster. If this is the right machine, remove that file"
            # A node does not start with an older revocation list than it has seen.
            forgotten=$(comm -23 <(revoked <$folder/revoked.pem) <(revoked <<<"$REVOKED"))
            [ -z "$forgotten" ] || [ "$(<$folder/ca.pem)" != "$AUTHORITY" ] \
                || refuse "$folder/revoked.pem is newer than the workspace's. Use the newest copy of the workspace"
        done
        for file in /usr/local/bin/suanpan /{etc,usr/local/lib}/systemd/system/suanpan-{node@,[bge]*}.service; do
            [ ! -e "$file" ] || refuse "$file would hide the file of the package. Remove it"
        done
        [ -e /usr/bin/suanpan ] || {{ (suanpan_package is defined) | lower }} \
            || refuse "Suanpan is not installed. Add -e suanpan_package=FILE"
      args: {executable: /bin/bash}
      environment:
        AUTHORITY: "{{ lookup('file', suanpan_workspace ~ '/certificates/ca.pem') }}"
        REVOKED: "{{ lookup('file', suanpan_workspace ~ '/certificates/revoked.pem') }}"
      changed_when: false
      check_mode: false

    # With another key, a retry would no longer match its original payment.
    - name: Check that the gateway keeps its account key
      when: "'gateways' in group_names"
      block:
        - name: Look for the key
          ansible.builtin.stat: {path: /var/lib/suanpan/gateway/certificates/account.key}
          register: theirs
        - name: Compare the key
          ansible.builtin.assert:
            that: not theirs.stat.exists or theirs.stat.checksum == ours
            fail_msg: The workspace's account.key differs from the gateway's. Put the original into the workspace.
            quiet: true
          vars:
            ours: "{{ lookup('pipe', 'sha1sum <' ~ (suanpan_workspace ~ '/certificates/account.key') | quote)[:40] }}"

    - name: Make the user
      ansible.builtin.user:
        {name: suanpan, system: true, home: /var/lib/suanpan, create_home: false, shell: /usr/sbin/nologin}

    - name: Make the folders
      ansible.builtin.file: {path: "{{ item }}", state: directory, owner: suanpan, group: suanpan, mode: "0750"}
      loop: >-
        {{ ['/var/lib/suanpan'] + folders | product(['', '/certificates']) | map('join')
           + suanpan_nodes | default([]) | map('regex_replace', '^', '/etc/suanpan/node-') }}

    - name: Copy the machine's own keys
      ansible.builtin.copy:
        src: "{{ suanpan_workspace }}/{{ item.1 }}"
        dest: "{{ item.0.folder }}/{{ item.1 }}"
        owner: suanpan
        group: suanpan
        mode: "0600"
      loop: "{{ services | subelements('files') }}"
      loop_control: {label: "{{ item.1 }}"}
      diff: false

    # Only now that all machines have their new certificates may any of them stop trusting the old ones.
    - name: Copy the revocation lists and the certificate authority
      ansible.builtin.copy:
        src: "{{ suanpan_workspace }}/certificates/{{ item.1 }}"
        dest: "{{ item.0 }}/certificates/{{ item.1 }}"
        mode: "0644"
      loop: "{{ folders | product(['revoked.pem', 'ca.pem']) }}"

    # libpq reads this file in the home of the user.
    - name: Copy the authority of the store's certificate
      when: "'gateways' in group_names and (suanpan_workspace ~ '/store-ca.pem') is exists"
      block:
        - name: Make its folder
          ansible.builtin.file: {path: /var/lib/suanpan/.postgresql, state: directory, mode: "0755"}
        - name: Copy it
          ansible.builtin.copy:
            {src: "{{ suanpan_workspace }}/store-ca.pem", dest: /var/lib/suanpan/.postgresql/root.crt, mode: "0644"}

    - name: Find the services that are down
      ansible.builtin.shell: |
        for unit in {{ services | map(attribute='unit') | join(' ') }}; do
            [ "$(systemctl show --value --property MainPID $unit)" != 0 ] || echo $unit
        done
      register: down
      changed_when: false
      check_mode: false

    - name: Find the nodes and gateways that are not healthy
      ansible.builtin.uri: {url: "http://127.0.0.1:{{ item.port }}/healthz", use_proxy: false, timeout: 5}
      loop: "{{ services | selectattr('port', 'defined') }}"
      loop_control: {label: "{{ item.unit }}"}
      register: health
      failed_when: false
      check_mode: false

    - name: Group the machines by their health
      ansible.builtin.group_by:
        key: "{{ 'healthy' if item.status == 200 else 'unhealthy' }}_{{ item.item.kind }}s"
      loop: "{{ health.results }}"
      loop_control: {label: "{{ item.item.unit }}"}
      changed_when: false

    # This stops nothing, so it waits for nobody. It is both the first installation and the repair.
    - name: Start the nodes that are down
      ansible.builtin.include_tasks: tasks/update.yml
      vars:
        chosen: "{{ services | selectattr('kind', 'eq', 'node') | selectattr('unit', 'in', down.stdout_lines) }}"
        verb: start
      when: chosen | length > 0

# Unhealthy machines come first, because the change may be what they need, and no other one may stop before.
# Ansible ends the run when a batch fails. With any_errors_fatal, it would go on after an unreachable machine.
- name: Restart the outdated nodes, one machine at a time
  hosts: "{{ groups.unhealthy_nodes | default([]) + ['nodes'] }}"
  serial: 1
  gather_facts: false
  become: true
  tasks:
    - name: Update the nodes
      ansible.builtin.include_tasks: tasks/update.yml
      vars:
        chosen: "{{ services | selectattr('kind', 'eq', 'node') }}"
        verb: restart
        # Nodes that wait for the bootstrap never become healthy, and serve nobody.
        peers: >-
          {{ everywhere | selectattr('kind', 'eq', 'node')
             if record.bootstrap == 'done' or 'healthy_nodes' in groups else [] }}

- name: Bootstrap the cluster, and start its clients
  hosts: nodes:gateways:backups:exporters
  gather_facts: false
  any_errors_fatal: true
  become: true
  tasks:
    - name: Bootstrap the cluster through the workspace
      run_once: true
      delegate_to: localhost
      ansible.builtin.command:
        argv: ["{{ suanpan_program }}", cluster, init, --dir, "{{ suanpan_workspace }}"]
      vars: {ansible_become: false}
      when: suanpan_init | default(false) | bool
      register: init
      changed_when: init.rc == 0
      failed_when: init.rc != 0 and '[alreadyBootstrapped]' not in init.stderr

    - name: Leave a cluster waiting that is not bootstrapped
      when: init is skipped and record.bootstrap != 'done'
      block:
        - name: Say so
          run_once: true
          ansible.builtin.debug:
            msg: The nodes wait on empty disks. To bootstrap the cluster, run this again with -e suanpan_init=true.
        - name: Start no client
          ansible.builtin.meta: end_play

    - name: Wait for the machine's nodes
      ansible.builtin.include_tasks: tasks/await.yml
      vars:
        awaited: "{{ services | selectattr('kind', 'eq', 'node') }}"

    - name: Install DuckDB for the exporter
      ansible.builtin.copy: {src: "{{ suanpan_duckdb | realpath }}", dest: /usr/local/bin/duckdb, mode: "0755"}
      when: suanpan_duckdb is defined and 'exporters' in group_names

    - name: Start the gateways, backups and exporters that are down
      ansible.builtin.include_tasks: tasks/update.yml
      vars:
        chosen: "{{ services | rejectattr('kind', 'eq', 'node') | selectattr('unit', 'in', down.stdout_lines) }}"
        verb: start
      when: chosen | length > 0

    # After a long outage, shards wait until their logs are compared with the workspace and the backup.
    - name: Let the shards go on that wait for the date
      run_once: true
      delegate_to: localhost
      ansible.builtin.command:
        argv: ["{{ suanpan_program }}", window, calendar, confirm, --json, --dir, "{{ suanpan_workspace }}"]
      vars: {ansible_become: false}
      register: calendar
      changed_when: calendar.rc == 0 and (calendar.stdout | from_json).confirmed

    - name: List the clients for Prometheus
      run_once: true
      delegate_to: localhost
      ansible.builtin.copy:
        content: "{{ everywhere | selectattr('metrics', 'defined') | map(attribute='metrics') | to_nice_json }}\n"
        dest: "{{ playbook_dir }}/prometheus-services.json"
        mode: "0644"
      vars: {ansible_become: false}

- name: Restart the outdated gateways, backups and exporters, one machine at a time
  hosts: "{{ groups.unhealthy_gateways | default([]) + ['backups', 'exporters', 'gateways'] }}"
  serial: 1
  gather_facts: false
  become: true
  tasks:
    - name: Update the clients of a bootstrapped cluster
      when: init is not skipped or record.bootstrap == 'done'
      vars:
        chosen: "{{ services | rejectattr('kind', 'eq', 'node') }}"
      block:
        - name: Update them
          ansible.builtin.include_tasks: tasks/update.yml
          vars:
            verb: restart
            peers: "{{ everywhere | selectattr('kind', 'eq', 'gateway') if 'gateways' in group_names else [] }}"
        - name: Wait for the machine's gateway
          ansible.builtin.include_tasks: tasks/await.yml
          vars: {awaited: "{{ chosen }}"}
