/**
 * Checks the guarantees of a store with several regions. A write must be visible in its own region once acknowledged, and in
 * another region once that region's watermark covers it. Each check delays the writes accordingly, then applies the single-region
 * rule. A premature watermark therefore appears as a lost add or as a removed film that came back.
 */
import { Arrivals, type WatermarkSample } from './arrivals.js';
import { checkFields } from './field-rules.js';
import { addsLost, fromNowhere, quorumReadsOf, readsWentBack, removedCameBack, shownTwice } from './list-rules.js';
import { isRead, isWrite, lastEffectMs, type Operation, type ReadOperation, type WriteOperation } from './history.js';
import { checkLateWrites } from './late-writes.js';
import { checkPositions } from './position-rules.js';
import { checkRegisters } from './register-rules.js';
import { checkSessions } from './session-rules.js';
import { checkTokens } from './token-rules.js';
import { checkUpserts, hasUpserts } from './upsert-rules.js';
import type { Violation } from './violation.js';

/** A request that `region` remove its link to `from`. `atMs` is the time of the request on the recorder's clock. */
export interface Unlink {
  readonly region: string;
  readonly from: string;
  readonly atMs: number;
}

/**
 * Runs all checks that apply across regions. Linearizability is not one of them.
 * @param history operations that each have their `regions`
 * @param watermarks the watermarks observed during the run; an uncovered write is checked only in its own region
 * @param unlinks the requests to remove a link; links are assumed not to be restored afterwards
 */
export function checkRegionHistory(
  history: readonly Operation[],
  watermarks: readonly WatermarkSample[],
  unlinks: readonly Unlink[] = [],
): Violation[] {
  const arrivals = new Arrivals(watermarks);
  const regions = [...new Set(history.flatMap((operation) => operation.regions ?? []))];
  return [...Map.groupBy(history, ({ user }) => user).values()].flatMap((operations) => {
    if (hasUpserts(operations)) return checkUpserts(operations, (write, other) => arrivals.arrivedMs(write, other.regions ?? []));
    const reads = operations.filter(isRead).filter(({ outcome }) => outcome === 'acknowledged');
    const writes = operations.filter(isWrite).filter(({ outcome }) => outcome !== 'refused');
    return [
      ...shownTwice(reads),
      ...fromNowhere(reads, byFilm(writes)),
      ...checkSessions(withoutUpdates(operations), (other, write) =>
        other.kind === 'add' ? knownToRemoveMs(arrivals, other, write) : lastEffectMs(other),
      ),
      ...checkTokens(operations, (write, other) => arrivals.arrivedMs(write, other.regions ?? [])),
      ...regions.flatMap((region) => checkRegion(region, regions, arrivals, unlinks, reads, writes)),
    ];
  });
}

function checkRegion(
  region: string,
  regions: readonly string[],
  arrivals: Arrivals,
  unlinks: readonly Unlink[],
  allReads: readonly ReadOperation[],
  writes: readonly WriteOperation[],
): Violation[] {
  const ownReads = allReads.filter((read) => read.regions?.at(-1) === region);
  const reads = quorumReadsOf(ownReads);
  const [adds, removes] = [writes.filter(({ kind }) => kind === 'add'), writes.filter(({ kind }) => kind === 'remove')];
  const arrived = (write: WriteOperation): WriteOperation => endingAt(write, arrivals.arrivedMs(write, [region]));
  const arrivedAdds = adds.map(arrived);
  // A remove can cancel an add that has yet to arrive from any region. That add still hides the versions that it replaced.
  const settledRemoves = removes.map((remove) => endingAt(remove, arrivals.arrivedMs(remove, [region], regions)));
  const removesByOrigin = Map.groupBy(removes, (remove) => `${remove.level === 'EACH_QUORUM'} ${remove.regions?.join()}`);
  // An EACH_QUORUM read in another region must reflect this region's writes too, until that region unlinks this one.
  const isLinked = (read: ReadOperation): boolean =>
    !unlinks.some((unlink) => unlink.from === region && unlink.region === read.regions?.at(-1) && unlink.atMs < read.endMs!);
  const bound = quorumReadsOf(
    allReads.filter((read) => read.regions?.at(-1) === region || (read.level === 'EACH_QUORUM' && isLinked(read))),
  );
  const isOwn = ({ regions: origins }: WriteOperation): boolean => origins?.length === 1 && origins[0] === region;
  const all = [...ownReads, ...writes.map((write) => (isOwn(write) ? write : endingAt(write, Infinity)))];
  const local = withoutUpdates(all);
  const arrivedUpdates = writes.filter(({ kind }) => kind === 'update').map(arrived);
  return [
    // However late a remove arrives, it cannot undo an add that began after the remove was acknowledged.
    ...addsLost({ reads: bound, writesByFilm: byFilm([...arrivedAdds, ...removes]) }),
    ...[...removesByOrigin.values()].flatMap((group) => {
      const knownAdds = adds.map((add) => endingAt(add, knownToRemoveMs(arrivals, add, group[0]!)));
      return removedCameBack({ reads: bound, writesByFilm: byFilm([...knownAdds, ...group.map(arrived)]) });
    }),
    ...readsWentBack({ reads, writesByFilm: byFilm([...arrivedAdds, ...settledRemoves]) }),
    ...checkRegisters(local),
    ...checkPositions(local),
    ...checkLateWrites(local),
    ...checkFields(all),
    ...checkFields([...ownReads, ...arrivedUpdates]).filter(({ rule }) => rule === 'update-lost'),
  ].map((violation) => ({ ...violation, what: `in ${region}: ${violation.what}` }));
}

/** Returns the time from which a remove with the same level and regions as `remove` is certain to undo the add. */
const knownToRemoveMs = (arrivals: Arrivals, add: WriteOperation, remove: WriteOperation): number =>
  remove.level === 'EACH_QUORUM' ? lastEffectMs(add) : arrivals.arrivedMs(add, remove.regions ?? []);

const endingAt = (write: WriteOperation, endMs: number): WriteOperation =>
  endMs === Infinity ? { ...write, outcome: 'unknown', settledByMs: undefined } : { ...write, endMs };

const withoutUpdates = (operations: readonly Operation[]): Operation[] => operations.filter(({ kind }) => kind !== 'update');

const byFilm = (writes: readonly WriteOperation[]): Map<string, WriteOperation[]> => Map.groupBy(writes, ({ film }) => film);
