#!/bin/sh
# Cuts hosts off from the network with nftables. See docs/drill/scripts.md.
#
#     nftables-over-ssh.sh cut SECONDS HOST...    drop the packets of each host, for at most SECONDS
#     nftables-over-ssh.sh heal HOST...           stop dropping them; succeeds if nothing is dropped
#
# HOST is an ssh destination. ssh must be able to log in without a prompt, as root or as a user who may run `sudo nft` without a
# password. The rules are in a separate table, so the host's firewall is not changed.
set -eu

usage() {
  echo "usage: $0 cut SECONDS HOST... | heal HOST..." >&2
  exit 2
}

# Prints the script that runs on a host. nft applies its input as one transaction.
remote_script() {
  cat <<'END'
set -eu
PATH="$PATH:/usr/sbin:/sbin"
apply() { if [ "$(id -u)" = 0 ]; then nft -f -; else sudo -n nft -f -; fi; }
remove='table inet triptych_drill
delete table inet triptych_drill'
if [ "$1" = heal ]; then echo "$remove" | apply; exit; fi

# The last field is the port of this ssh server, which stays open for this connection and for the undo.
port="${SSH_CONNECTION:?the port of the ssh server is unknown}"
port="${port##* }"
apply <<RULES
$remove
table inet triptych_drill {
  # The kernel removes the elements when they time out, so the fault ends even without an undo.
  set dropping {
    type nf_proto
    flags timeout
    elements = { ipv4 timeout ${2}s, ipv6 timeout ${2}s }
  }
  # Logins need DNS, and the host needs DHCP and neighbor discovery to keep its address.
  chain cut {
    udp sport { 53, 67, 68, 546, 547 } accept
    udp dport 53 accept
    icmpv6 type { nd-neighbor-solicit, nd-neighbor-advert, nd-router-solicit, nd-router-advert } accept
    meta nfproto @dropping drop
  }
  # These hooks also see the packets of containers.
  chain incoming {
    type filter hook prerouting priority -300
    iif lo accept
    tcp dport $port accept
    jump cut
  }
  chain outgoing {
    type filter hook postrouting priority 300
    oif lo accept
    tcp sport $port accept
    jump cut
  }
}
RULES
END
}

case "${1-}" in
  cut)
    case "${2-}" in '' | 0* | *[!0-9]*) usage ;; esac
    action="cut $2"
    shift 2
    ;;
  heal)
    action=heal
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
