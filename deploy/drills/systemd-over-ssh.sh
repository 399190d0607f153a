#!/bin/sh
# Kills, freezes or restarts the unit `triptych` on the hosts of docs/operate/deploy.md. See docs/drill/scripts.md.
#
#     systemd-over-ssh.sh kill SECONDS HOST...      send SIGKILL, and keep the unit down for at most SECONDS
#     systemd-over-ssh.sh freeze SECONDS HOST...    send SIGSTOP, and keep the unit frozen for at most SECONDS
#     systemd-over-ssh.sh restart HOST...           restart the unit gracefully
#     systemd-over-ssh.sh heal HOST...              resume or start the unit; succeeds if it is already running
#
# HOST is an ssh destination. ssh must be able to log in without a prompt, as root or as a user who may run `sudo systemctl` and
# `sudo systemd-run` without a password. The unit's watchdog kills a host that has been frozen for about a minute.
set -eu

usage() {
  echo "usage: $0 kill|freeze SECONDS HOST... | restart|heal HOST..." >&2
  exit 2
}

# Prints the script that runs on a host.
remote_script() {
  cat <<'END'
set -eu
as_root() { if [ "$(id -u)" = 0 ]; then "$@"; else sudo -n "$@"; fi; }
cancel_expiry() { as_root systemctl stop triptych-drill.timer 2>/dev/null || true; }
# A timer on the host ends the fault, even if the drill's machine is lost.
expire_after() {
  cancel_expiry
  as_root systemd-run --quiet --collect --unit=triptych-drill --on-active="$1" --timer-property=AccuracySec=1s \
    sh -c 'systemctl kill --signal=SIGCONT triptych; systemctl start triptych'
}
case "$1" in
  kill)
    expire_after "$2"
    # systemctl can fail because a process has just exited. The drill checks that the zone is down.
    as_root systemctl kill --signal=SIGKILL triptych || true
    # Otherwise systemd would restart the unit after two seconds.
    as_root systemctl stop triptych
    ;;
  freeze)
    expire_after "$2"
    as_root systemctl kill --signal=SIGSTOP triptych
    ;;
  restart) as_root systemctl restart triptych ;;
  heal)
    as_root systemctl kill --signal=SIGCONT triptych 2>/dev/null || true
    as_root systemctl start triptych
    cancel_expiry
    ;;
esac
END
}

case "${1-}" in
  kill | freeze)
    case "${2-}" in '' | 0* | *[!0-9]*) usage ;; esac
    action="$1 $2"
    shift 2
    ;;
  restart | heal)
    action="$1"
    shift
    ;;
  *) usage ;;
esac
[ "$#" -gt 0 ] || usage

# Run on all hosts in parallel, to mimic a zone failure. An error on one host does not prevent the others from being healed.
pids=
for host in "$@"; do
  { remote_script | ssh -o BatchMode=yes -o ConnectTimeout=10 -- "$host" "sh -s $action" || {
    echo "$action failed on $host" >&2
    exit 1
  }; } &
  pids="$pids $!"
done
status=0
for pid in $pids; do wait "$pid" || status=1; done
exit "$status"
