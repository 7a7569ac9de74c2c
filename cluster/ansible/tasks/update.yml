# Gives some services of this machine the wanted package and settings.
#
#   chosen  the services
#   verb    "start", which never stops a service, or "restart"
#   peers   the services that must be healthy before the restart, and after it if they are on this machine

- name: Compare the package
  ansible.builtin.command: {cmd: md5sum --check --status, chdir: /, stdin: "{{ checksums | join('\n') }}"}
  when: suanpan_package is defined
  register: package
  changed_when: package.rc != 0
  failed_when: false
  check_mode: false

- name: Compare the settings
  ansible.builtin.copy: &settings
    # A node's data directory must not be relative, or it would be in /etc.
    content: >-
      {{ lookup('file', suanpan_workspace ~ '/' ~ item.1, rstrip=false)
         | regex_replace('(?m)^data:(?! *[\x22\x27]?/).*', 'data: /var/lib/suanpan/' ~ item.1 | dirname) }}
    dest: "{{ item.0.folder }}/{{ item.1 }}"
    group: suanpan
    mode: "0640"
  loop: "{{ chosen | subelements('settings') }}"
  loop_control: {label: "{{ item.1 }}"}
  register: settings
  check_mode: true
  diff: false

# An earlier run may have ended between a change of the files and the restart.
- name: Find the services that are down, or older than their files
  ansible.builtin.shell: |
    property() { systemctl show --value --timestamp=us+utc --property $1 {{ item.unit }}; }
    [ "$(property MainPID)" != 0 ] || { echo down; exit; }
    cd {{ item.folder }}
    find /usr/bin/suanpan {{ item.settings | join(' ') }} -newerct "$(property ExecMainStartTimestamp)"
  loop: "{{ chosen }}"
  loop_control: {label: "{{ item.unit }}"}
  when: package is not changed and settings is not changed
  register: age
  changed_when: age.stdout != ''
  check_mode: false

- name: Change the machine
  when:
    - (package is changed or settings is changed or age is changed) and not ansible_check_mode
    # A machine on which a node runs gets a new package only when it is that machine's turn to restart.
    - verb == 'restart' or package is not changed or running_nodes | length == 0
  vars:
    units: "{{ chosen | map(attribute='unit') | join(' ') }}"
    running_nodes: "{{ services | selectattr('kind', 'eq', 'node') | rejectattr('unit', 'in', down.stdout_lines) }}"
    others: "{{ peers | default([]) | rejectattr('host', 'eq', inventory_hostname) }}"
  block:
    # A service that crashes starts with the files that it finds. So these change only when it may be stopped.
    - name: Wait for all others
      ansible.builtin.include_tasks: await.yml
      vars: {awaited: "{{ others }}"}

    - name: Copy the package
      ansible.builtin.copy: {src: "{{ suanpan_package | realpath }}", dest: /var/cache/suanpan.deb, mode: "0644"}
      when: package is changed

    - name: Check that the new gateway can connect to its store
      when: verb == 'restart' and 'suanpan-gateway' in units
      block:
        # It may have a password, which Ansible would log as a part of a command.
        - name: Copy the gateway's settings for the check
          ansible.builtin.copy:
            {src: "{{ suanpan_workspace }}/gateway.yaml", dest: /var/cache/suanpan-gateway.yaml, mode: "0600"}
          diff: false
          changed_when: false
        # A program of release 0.1.0 has no such check.
        - name: Connect
          ansible.builtin.shell: |
            set -e
            work=$(mktemp -d /var/tmp/suanpan-XXXXXX)
            trap 'rm -rf "$work"' EXIT
            mv /var/cache/suanpan-gateway.yaml $work/gateway.yaml
            program={{ '$work/new' if package is changed else '' }}/usr/bin/suanpan
            {{ 'dpkg-deb --extract /var/cache/suanpan.deb $work/new' if package is changed else '' }}
            chown -R suanpan $work
            help=$($program gateway run --help)
            case $help in *--check-store*) runuser --user suanpan -- $program gateway --check-store --dir $work ;; esac
          changed_when: false

    # The units are in the package, so they always fit the program, also when an older package comes back.
    - name: Install the package
      ansible.builtin.shell: |
        install() {
            apt-get install --yes --reinstall --allow-downgrades --no-install-recommends \
                --option DPkg::Lock::Timeout=300 /var/cache/suanpan.deb
        }
        install || { apt-get update && install; }
      # needrestart would restart the nodes without waiting for the others.
      environment: {DEBIAN_FRONTEND: noninteractive, NEEDRESTART_SUSPEND: "1"}
      when: package is changed

    # The wait and the installation may have taken minutes, in which one of the others may have failed.
    - name: Check all others again
      ansible.builtin.include_tasks: await.yml
      vars: {awaited: "{{ others }}", seconds: 10}

    - name: Copy the settings
      ansible.builtin.copy: *settings
      loop: "{{ chosen | subelements('settings') }}"
      loop_control: {label: "{{ item.1 }}"}
      when: settings is changed
      diff: false

    - name: Make the exporter's workspace
      ansible.builtin.shell: >-
        install --directory --owner suanpan --group suanpan /var/lib/suanpan/export
        && runuser --user suanpan -- suanpan cluster connect --dir /var/lib/suanpan/export
        --certificates /etc/suanpan/regulator/certificates
        {% for node in topology.nodes %} --address {{ node.address | quote }}:{{ node.port }}{% endfor %}
      when: "'suanpan-export' in units"

    - name: Start the services with these files
      ansible.builtin.shell: |
        systemctl enable --quiet {{ units }} && systemctl {{ verb }} {{ units }} && exit
        for unit in {{ units }}; do journalctl --unit $unit --lines 10 --output cat >&2; done
        exit 1

    - name: Wait for this machine
      ansible.builtin.include_tasks: await.yml
      vars: {awaited: "{{ peers | default([]) | selectattr('host', 'eq', inventory_hostname) }}"}
