import type { MetricsText } from './metrics-text.js';
import type { ProcessProblem } from './process-monitor.js';

/** These kinds are always exported, so that a healthy process reports 0 instead of a missing series. */
const COMMON_KINDS = ['certificate', 'handshake', 'secret'];

export function problemMetrics(text: MetricsText, problems: readonly ProcessProblem[]): void {
  const counts = new Map(COMMON_KINDS.map((kind) => [kind, 0]));
  for (const { kind } of problems) counts.set(kind, (counts.get(kind) ?? 0) + 1);

  text.gauge(
    'triptych_problems',
    'Problems that need an operator, by kind. The log and `problems` in /admin/state describe them.',
    [...counts].map(([kind, count]) => [{ kind }, count]),
  );
}
