/** Runs promtool, which checks metrics and rules. Debian ships it in the `prometheus` package. */
import { spawnSync } from 'node:child_process';

const REASON = 'there is no promtool: install prometheus';
/** For `lacks('prometheus', NO_PROMETHEUS)`. */
export const NO_PROMETHEUS = spawnSync('promtool', ['--version']).error === undefined ? null : REASON;

/**
 * Returns promtool's verdict and output. The output of a successful metrics check is empty.
 * @throws Error if promtool cannot run
 */
export function promtool(args: readonly string[], input = ''): { readonly ok: boolean; readonly said: string } {
  const { status, stdout, stderr, error } = spawnSync('promtool', args, { input, encoding: 'utf8' });
  if (error !== undefined) throw error;
  return { ok: status === 0, said: stdout + stderr };
}
