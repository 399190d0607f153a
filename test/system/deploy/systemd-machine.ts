/**
 * Boots this machine's systemd in a container on a test's host. The container has a root of its own with a read-only /usr, its own
 * subtree of cgroups, and a user namespace, so its root user has no rights over the machine. It ends with its host.
 */
import { spawnSync } from 'node:child_process';
import { existsSync, lstatSync, mkdtempSync, readdirSync, readFileSync, rmdirSync } from 'node:fs';
import path from 'node:path';
import { onTestFinished, vi } from 'vitest';
import { whyNoNamespaces } from '../../support/hosts/host-network.js';
import type { Host } from '../../support/hosts/host.js';

/** The machine's id for the container's root user, from the range that systemd reserves for containers. */
const ROOT_ID = 0x7ee * 65_536;
const PATH = '/usr/local/bin:/usr/sbin:/usr/bin';
const CGROUPS = ['/sys/fs/cgroup', '/sys/fs/cgroup/unified'].find((at) => existsSync(`${at}/cgroup.controllers`));

const CREATE_ROOT = `
  mkdir -p root/etc/systemd/system root/usr root/var/cache root/var/lib local/bin local/lib
  mv home root/root
  for name in bin sbin lib lib64; do ln -s usr/$name root/$name; done
  cp /etc/hosts /etc/os-release /etc/login.defs root/etc/
  systemd-id128 new > root/etc/machine-id
  cp "$(node -p process.execPath)" local/bin/node
  chown -hR ${ROOT_ID}:${ROOT_ID} root local`;

/** Runs in new mount, pid and cgroup namespaces. The mounts hide the machine's own systemd and cgroups from systemd-nspawn. */
const BOOT = `
  mount -t tmpfs tmpfs /run
  mount -t tmpfs tmpfs /sys/fs/cgroup
  mount -t cgroup2 cgroup2 /sys/fs/cgroup
  mount --bind -o ro /usr root/usr
  exec systemd-nspawn --directory=root --bind="$PWD/local:/usr/local" --private-users=${ROOT_ID} --private-users-ownership=off \
    --register=no --keep-unit --link-journal=no --resolv-conf=off --timezone=off --console=read-only \
    --rlimit=NOFILE=$(ulimit -Hn) --boot systemd.unit=multi-user.target`;

/** Returns why this machine cannot boot systemd, or null. */
export function whyNoSystemd(): string | null {
  if (spawnSync('systemd-nspawn', ['--version']).status !== 0) return 'there is no systemd-nspawn';
  return CGROUPS !== undefined && lstatSync('/bin').isSymbolicLink() ? whyNoNamespaces() : 'it needs cgroup v2 and a merged /usr';
}

/**
 * Boots the container until the test ends. The directory `home` of the host becomes /root.
 * @returns a function that runs a script there as root, and returns its standard output. It rejects if the script fails.
 */
export async function bootSystemd(host: Host): Promise<(script: string) => Promise<string>> {
  const own = /^0::(.*)/m.exec(readFileSync('/proc/self/cgroup', 'utf8'))![1]!;
  const cgroup = mkdtempSync(path.join(CGROUPS!, own, 'triptych-systemd-'));
  onTestFinished(async () => {
    await host.destroy();
    await vi.waitFor(() => removeCgroup(cgroup), 30_000);
  });
  await host.shell(CREATE_ROOT);
  const nspawn = host.start(
    'sh',
    '-ec',
    `chmod 755 "$0"; echo 0 > "$0/cgroup.procs"; exec unshare --cgroup --pid --fork --mount-proc sh -ec "$1"`,
    cgroup,
    BOOT,
  );

  const shell = async (script: string): Promise<string> => {
    const enter = `read init < "$0/payload/init.scope/cgroup.procs"; exec nsenter --all --target="$init" "$@"`;
    const command = ['/usr/bin/env', '-i', '--chdir=/root', `PATH=${PATH}`, 'HOME=/root', 'sh', '-ec', script];
    const { code, stdout, output } = await host.start('sh', '-ec', enter, cgroup, ...command).ended;
    if (code !== 0) throw new Error(`${script} failed: ${output}`);
    return stdout.trim();
  };
  await Promise.race([
    vi.waitFor(() => shell('systemctl is-active multi-user.target'), { timeout: 60_000, interval: 500 }),
    nspawn.ended.then(() => Promise.reject(new Error('systemd-nspawn has exited'))),
  ]).catch((cause) => Promise.reject(new Error(`systemd did not boot: ${nspawn.output()}`, { cause })));
  return shell;
}

function removeCgroup(cgroup: string): void {
  for (const entry of readdirSync(cgroup, { withFileTypes: true }))
    if (entry.isDirectory()) removeCgroup(path.join(cgroup, entry.name));
  rmdirSync(cgroup);
}
