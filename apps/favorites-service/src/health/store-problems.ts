/** The conditions of a store node that need an operator. Each is logged, and shown in /admin/state, `status` and the metrics. */
import type { ProcessProblem } from '@app/admin';
import type { StoreNodeStats } from '@app/store';

export function storeProblems(stats: StoreNodeStats, certificateProblem: string | null): ProcessProblem[] {
  const { strangers } = stats.membership.gossip;
  const details: Readonly<Record<string, string | null>> = {
    certificate: certificateProblem,
    members: strangers.length === 0 ? null : `TRIPTYCH_MEMBERS differed when this node and ${strangers.join(', ')} were bootstrapped`,
  };
  return Object.entries(details).flatMap(([kind, detail]) => (detail === null ? [] : [{ kind, detail }]));
}
