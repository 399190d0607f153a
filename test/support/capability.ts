/**
 * Prerequisites that not every machine has, such as root for loop mounts, a browser, a server, or an earlier release in the git
 * history. A test whose prerequisite is missing is skipped with a message, or fails if TRIPTYCH_REQUIRE lists the prerequisite
 * (for example `loop,chromium`, or `all`). CI lists everything that it installs, so it cannot skip a test unnoticed.
 */
import { existsSync } from 'node:fs';

export type Capability =
  | 'linux'
  | 'loop'
  | 'xfs'
  | 'chromium'
  | 'postgres'
  | 'patroni'
  | 'redis'
  | 'memcached'
  | 'release'
  | 'prometheus'
  | 'haproxy'
  | 'nginx'
  | 'dns'
  | 'systemd'
  | 's3'
  | 'cassandra'
  | 'faketime'
  | 'debian'
  | 'namespaces'
  | 'cgroups'
  | 'sshd'
  | 'kubernetes'
  | 'kubelets'
  | 'schemathesis'
  | 'python'
  | 'java';

/**
 * Returns whether a capability is missing, for `describe.skipIf(lacks('loop', reason))`.
 * @param reason why it is missing, or null if it is available
 * @throws Error if it is missing and required
 */
export function lacks(
  capability: Capability,
  reason: string | null,
  required = process.env['TRIPTYCH_REQUIRE'] ?? '',
  say: (line: string) => void = console.warn,
): boolean {
  if (reason === null) return false;
  const line = `${capability} is missing: ${reason}`;
  if (required.split(',').some((name) => [capability, 'all'].includes(name.trim())))
    throw new Error(`${line}, but TRIPTYCH_REQUIRE names it`);
  say(`skipped: ${line}`);
  return true;
}

/** Returns whether a file that only Linux provides, such as `/dev/full`, is missing. */
export const lacksLinuxFile = (file: string): boolean => lacks('linux', existsSync(file) ? null : `there is no ${file}`);
