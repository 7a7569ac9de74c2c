# Waits until /healthz of each service in `awaited` says "ok". A failure shows the service's own reasons.
- name: Wait for /healthz
  delegate_to: "{{ item.host }}"
  ansible.builtin.uri:
    {url: "http://127.0.0.1:{{ item.port }}/healthz", use_proxy: false, return_content: true, timeout: 2}
  loop: "{{ awaited | selectattr('port', 'defined') }}"
  loop_control: {label: "{{ item.unit }}"}
  register: reply
  until: reply.status | default(0) == 200
  retries: "{{ seconds | default(suanpan_wait_seconds) | int // 2 + 1 }}"
  delay: 2
  when: not ansible_check_mode
