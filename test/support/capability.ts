/**
 * What some tests need and not every machine has: root for loop mounts, a browser, a server, an earlier release in git's history.
 * Without it they are skipped with a message. If TRIPTYCH_REQUIRE names it (a list such as `loop,chromium`), they fail instead; CI
 * names what it installs, so a skip cannot go unnoticed there.
 */
export type Capability =
  | 'loop'
  | 'chromium'
  | 'redis'
  | 'release'
  | 'prometheus'
  | 'haproxy'
  | 'systemd'
  | 's3'
  | 'cassandra'
  | 'debian';

/**
 * For `describe.skipIf(lacks('loop', reason))`.
 * @param reason why this machine lacks it; null when it has it
 * @throws Error when it is missing and required
 */
export function lacks(
  capability: Capability,
  reason: string | null,
  required = process.env['TRIPTYCH_REQUIRE'] ?? '',
  say: (line: string) => void = console.warn,
): boolean {
  if (reason === null) return false;
  const line = `${capability} is missing: ${reason}`;
  if (
    required
      .split(',')
      .map((name) => name.trim())
      .includes(capability)
  )
    throw new Error(`${line}, but TRIPTYCH_REQUIRE names it`);
  say(`skipped: ${line}`);
  return true;
}
