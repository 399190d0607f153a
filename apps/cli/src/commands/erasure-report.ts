/** Formats what `triptych users erasures` shows. */
import { getHeapStatistics } from 'node:v8';
import type { PurgeStatus } from '@app/cluster-admin';
import { type ListedErasure, partsOfSubject, savedErasure, type SweptErasure } from '@app/privacy';
import { CommandError, counted, tableOf } from '@app/terminal';

export interface ErasureState extends ReturnType<typeof savedErasure> {
  readonly state: 'sweeping' | 'complete';
  /** See `SweptErasure`. */
  readonly keptItems: number;
  /** Whether the items have been purged from all store nodes, or null if no store node can tell. */
  readonly purged: boolean | null;
  /** When a pending purge is due, or null. */
  readonly purgeDueAt: string | null;
}

/** For ids as long as a UUID. The JSON of more than `max` erasures does not fit into a string. */
const OUTPUTS = { report: { max: 2_400_000, bytesEach: 1_200 }, file: { max: 5_000_000, bytesEach: 500 } } as const;

/** @throws CommandError if the output for that many erasures would not fit into memory */
export function requireMemory(
  output: keyof typeof OUTPUTS,
  count: number,
  heapBytes = getHeapStatistics().heap_size_limit,
): void {
  const { max, bytesEach } = OUTPUTS[output];
  const problem = `the cluster has ${count} erasure records`;
  if (count > max) throw new CommandError(`${problem}, but a ${output} holds at most ${max}. Backups include all records.`);
  if (count * bytesEach <= heapBytes) return;
  const neededMib = Math.ceil((count * bytesEach) / 2 ** 20);
  throw new CommandError(`${problem}, which need more memory: set NODE_OPTIONS=--max-old-space-size=${neededMib}`);
}

export function erasureReport(
  erasures: readonly ListedErasure[],
  sweeps: readonly SweptErasure[],
  purge: PurgeStatus | null,
): { readonly views: ErasureState[]; readonly lines: string[] } {
  if (erasures.length === 0) return { views: [], lines: ['No user has been erased.'] };
  // Two regions can put a user's results into different overflow rows.
  const sweepOf = new Map(sweeps.toSorted((a, b) => a.erasedAtMs - b.erasedAtMs).map((sweep) => [sweep.user, sweep]));
  const views = erasures.map((erasure): ErasureState => {
    const sweep = sweepOf.get(erasure.user);
    // Older releases and restores record no sweep.
    const { sweptAtMs = erasure.erasedAtMs, keptItems = 0 } = sweep?.erasedAtMs === erasure.erasedAtMs ? sweep : {};
    const purged = purge && !erasure.isOpen && purge.purgedBeforeMs > sweptAtMs;
    const isDue = purged === false && !erasure.isOpen && purge!.obstacles.length === 0;
    const purgeDueAt = isDue ? new Date(sweptAtMs + purge!.withinMs).toISOString() : null;
    return { ...savedErasure(erasure), state: erasure.isOpen ? 'sweeping' : 'complete', keptItems, purged, purgeDueAt };
  });
  const named = views.map((view, at) => ({ ...view, name: subjectText(erasures[at]!.user) }));
  const rows = named.map((view) => [view.name, view.erasedAt, view.state, diskState(view)]);
  const kept = named.filter(({ keptItems }) => keptItems > 0);
  const lines = [
    ...tableOf([['user', 'erased at', 'state', 'on disk'], ...rows]),
    ...(purge?.obstacles ?? []).map((reason) => `No purge can be confirmed: ${reason}`),
    ...kept.map(
      ({ name, keptItems }) =>
        `${name} still has ${counted(keptItems, 'item')} that may predate the erasure, because a replica or a region was ` +
        'unreachable, or a migration was running. Erase the user again, unless the id has been reused.',
    ),
  ];
  return { views, lines };
}

/** For example `ann`, `group smith` or `notes of ann`. */
export function subjectText(subject: string): string {
  const { id, isGroup, list } = partsOfSubject(subject);
  return `${list === undefined ? '' : `${list} of `}${isGroup ? 'group ' : ''}${id}`;
}

function diskState({ purged, purgeDueAt }: ErasureState): string {
  if (purged === null) return 'unknown';
  return purged ? 'purged' : purgeDueAt === null ? 'not purged' : `purge due by ${purgeDueAt}`;
}
