/** Formats what `triptych users erasures` shows. */
import type { PurgeStatus } from '@app/cluster-admin';
import { erasureView, type ListedErasure, type SweptErasure } from '@app/privacy';
import { counted, tableOf } from '@app/terminal';

export interface ErasureState extends ReturnType<typeof erasureView> {
  readonly state: 'sweeping' | 'complete';
  /** See `SweptErasure`. */
  readonly keptItems: number;
  /** Whether the items have been purged from all store nodes, or null if no store node can tell. */
  readonly purged: boolean | null;
  /** When a pending purge is due, or null. */
  readonly purgeDueAt: string | null;
}

export function erasureReport(
  erasures: readonly ListedErasure[],
  sweeps: readonly SweptErasure[],
  purge: PurgeStatus | null,
): { readonly views: ErasureState[]; readonly lines: string[] } {
  if (erasures.length === 0) return { views: [], lines: ['No user has been erased.'] };
  const sweepOf = new Map(sweeps.map((sweep) => [sweep.user, sweep]));
  const views = erasures.map((erasure): ErasureState => {
    const sweep = sweepOf.get(erasure.user);
    // Older releases and restores record no sweep.
    const { sweptAtMs = erasure.erasedAtMs, keptItems = 0 } = sweep?.erasedAtMs === erasure.erasedAtMs ? sweep : {};
    const purged = purge && !erasure.isOpen && purge.purgedBeforeMs > sweptAtMs;
    const isDue = purged === false && !erasure.isOpen && purge!.obstacles.length === 0;
    const purgeDueAt = isDue ? new Date(sweptAtMs + purge!.withinMs).toISOString() : null;
    return { ...erasureView(erasure), state: erasure.isOpen ? 'sweeping' : 'complete', keptItems, purged, purgeDueAt };
  });
  const rows = views.map((view) => [view.userId, view.erasedAt, view.state, diskState(view)]);
  const kept = views.filter(({ keptItems }) => keptItems > 0);
  const lines = [
    ...tableOf([['user', 'erased at', 'state', 'on disk'], ...rows]),
    ...(purge?.obstacles ?? []).map((obstacle) => `No purge can be confirmed: ${obstacle}`),
    ...kept.map(
      ({ userId, keptItems }) =>
        `${userId} still has ${counted(keptItems, 'item')} that may predate the erasure, because a replica or a region was ` +
        'unreachable, or a migration was running. Erase the user again, unless the id has been reused.',
    ),
  ];
  return { views, lines };
}

function diskState({ purged, purgeDueAt }: ErasureState): string {
  if (purged === null) return 'unknown';
  return purged ? 'purged' : purgeDueAt === null ? 'not purged' : `purge due by ${purgeDueAt}`;
}
