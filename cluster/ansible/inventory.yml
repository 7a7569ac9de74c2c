# The machines of a Suanpan cluster, for deploy.yml. This file is yours to edit.
all:
  vars:
    # The workspace and the program on the operator's machine.
    suanpan_workspace: "<%workspace%>"
    suanpan_program: "<%program%>"
    # How long the playbook waits until a node or a gateway is healthy.
    suanpan_wait_seconds: 600
    ansible_pipelining: true
    ansible_python_interpreter: /usr/bin/python3
  children:
    nodes:
      hosts:
        # <%#machines%>
        "<%name%>": {ansible_host: "<%address%>", suanpan_nodes: [<%ids%>]}
        # <%/machines%>
    # The other groups are optional. Fill one as in "hosts: {vault: {ansible_host: 10.0.4.1}}". A machine that is in
    # several groups must have the same name in all of them.
    gateways:
      hosts: {}
    backups:
      hosts: {}
    exporters:
      hosts: {}
