# Turns a host into a Kubernetes node: bash node.sh NAME STATE CGROUP..., as the first process of new namespaces. STATE is the node's
# disk, and has its configuration. The node sees only its own cgroups, and cannot change a setting of the machine's kernel.
set -euo pipefail
name=$1 state=$2
if [ $# -gt 2 ]; then
  for group in "${@:3}"; do echo $$ >"$group/cgroup.procs"; done
  # A cgroup namespace is rooted at the cgroups that its creator is in.
  exec unshare --cgroup --uts --ipc --mount --pid --fork --mount-proc bash "$0" "$name" "$state"
fi
hostname "$name"
sysctl --quiet net.ipv4.ip_forward=1

# Of all sysctls, only those below net belong to this node.
mount --bind /proc/sys /proc/sys
mount --bind /proc/sys/net /proc/sys/net
mount -o remount,bind,ro /proc/sys

# runc and the kubelet search the mount table for cgroups, so the machine's must disappear from it.
umount --lazy --recursive /sys
mount --types sysfs --read-only none /sys
mount --types tmpfs none /sys/fs/cgroup
for hierarchy in $(cut -d: -f2 /proc/self/cgroup); do
  mount --mkdir --types cgroup --options "$hierarchy" none "/sys/fs/cgroup/${hierarchy#name=}"
done

for place in lib log; do mkdir -p "$state/$place" && mount --bind "$state/$place" "/var/$place"; done
for place in /run /dev/shm; do mount --types tmpfs none "$place"; done

# The kubelet insists on these values, so it gets files that contain them.
fake() { echo "$2" >"/run/${1##*/}" && mount --bind "/run/${1##*/}" "/proc/sys/$1"; }
fake kernel/panic 10
fake kernel/panic_on_oops 1
fake kernel/keys/root_maxkeys 1000000
fake kernel/keys/root_maxbytes 25000000
fake vm/overcommit_memory 1
fake vm/panic_on_oom 0
mount --make-rshared /

cd "$state"
containerd --config containerd.toml 2>>containerd.log &
until ctr --address containerd.sock version >/dev/null 2>&1; do sleep 0.5; done
kubelet --config kubelet.json --kubeconfig "$KUBECONFIG" --node-ip "$NODE_IP" --node-labels "topology.kubernetes.io/zone=$ZONE" 2>>kubelet.log &
# The size of the conntrack table belongs to the machine.
kube-proxy --kubeconfig "$KUBECONFIG" --cluster-cidr "$POD_RANGE" --conntrack-max-per-core 0 --oom-score-adj 0 2>>kube-proxy.log &
wait
