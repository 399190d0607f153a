/**
 * Merges an imported list into a list that its owner may be using. A migration removes an item to give it an exact date. An import
 * must not, because it could remove a write that it has not read. It writes items only with `addAll`, in which the engine skips
 * an older item, and then orders them with moves, which change no date.
 */
import { type CallContext, type Item, replacesItem, type RowKey } from '@app/contracts';
import { type ListStore, readList } from '@app/list-store';
import { applySteps, type CopyCounts, countsOfCopied, countsOfFailed, listDifference, type ListStep } from '@app/migration';
import { catchError, concatMap, map, type Observable, of } from 'rxjs';
import { fittingItems, type Limit } from './import-limits.js';
import type { ImportedItem } from './sources/item-list.js';
import { type ImportHistory, isErased, type Permitted, permittedChanges } from './user-changes.js';

export interface MergePorts extends ImportHistory {
  readonly target: Pick<ListStore, 'list' | 'write' | 'addAll'>;
  /** Returns the context for the next call. */
  readonly context: () => CallContext;
  /** Set if the list has limits. */
  readonly limit$?: Observable<Limit> | null;
  /** Emits when the row was last erased, or null if it never was. */
  readonly erasedAt?: (key: RowKey) => Observable<number | null>;
  /** Whether to count only the items that would be left out, and write nothing. */
  readonly isDryRun?: boolean | undefined;
}

interface MergePlan extends Pick<CopyCounts, 'outdated' | 'discarded'> {
  readonly removals: readonly ListStep[];
  /** The items to append, or to replace in place. */
  readonly writes: readonly Item[];
  readonly moves: readonly ListStep[];
}

interface FirstPass {
  readonly stored: readonly Item[];
  readonly permitted: Permitted;
  readonly counts: CopyCounts;
}

/** A list that still differs after this many passes is left for later. */
const PASSES_MAX = 10;
const NO_LIMIT: Limit = (items) => items;

/** Emits the counts for one list. Never fails: after an error, the list is retried in the next round. */
export function mergeList(
  ports: MergePorts,
  key: RowKey,
  imported$: Observable<readonly ImportedItem[]>,
): Observable<CopyCounts> {
  const { erasedAt = () => of(null) } = ports;
  return imported$.pipe(
    concatMap((all) =>
      erasedAt(key).pipe(
        concatMap((erasedAtMs) => {
          const imported = all.filter((one) => !isErased(one, erasedAtMs));
          return mergeItems(ports, key, imported).pipe(map((counts) => ({ ...counts, erased: all.length - imported.length })));
        }),
      ),
    ),
    catchError((error: unknown) => of(countsOfFailed(key, error))),
  );
}

function mergeItems(ports: MergePorts, key: RowKey, imported: readonly ImportedItem[]): Observable<CopyCounts> {
  const { target, context, followed, isDryRun } = ports;
  const lastWrites: Pick<ListStore, 'list'> = { list: (request, call) => target.list({ ...request, forLimits: true }, call) };
  const stored$ = readList(lastWrites, key, context);
  const limit$ = ports.limit$ ?? of(NO_LIMIT);
  const pass = (number: number, first?: FirstPass): Observable<CopyCounts> =>
    limit$.pipe(
      concatMap((limit) => stored$.pipe(map((stored) => ({ limit, stored })))),
      concatMap(({ limit, stored }) => {
        const permitted = first?.permitted ?? permittedChanges(ports, key, imported, stored);
        const items = first ? withAcceptedDates(permitted.items, first.stored, stored) : permitted.items;
        const plan = planOf({ ...permitted, items }, stored, limit);
        const found = first ?? { stored, permitted, counts: countsOf(plan, permitted, stored, limit) };
        const isEqual = changedBy(plan).size === 0;
        if (isDryRun) return of({ ...found.counts, copied: 0, items: 0 });
        if (isEqual) followed?.finish(key.row, [...imported, ...items]);
        if (isEqual || number === PASSES_MAX) return of({ ...found.counts, left: isEqual ? 0 : 1 });
        followed?.attempt(key.row, plan.writes);
        return applySteps(ports, key, plan.removals, plan.writes, plan.moves).pipe(concatMap(() => pass(number + 1, found)));
      }),
    );
  return pass(1);
}

const changedBy = ({ removals, writes, moves }: MergePlan): Set<string> =>
  new Set([...removals, ...writes, ...moves].map(({ item }) => (typeof item === 'string' ? item : item.item)));

function countsOf(plan: MergePlan, permitted: Permitted, stored: readonly Item[], limit: Limit): CopyCounts {
  const [changed, storedByName] = [changedBy(plan), byName(stored)];
  const full =
    permitted.forced === undefined ? plan : planOf({ ...permitted, items: permitted.forced, keepsOrder: false }, stored, limit);
  return {
    ...countsOfCopied(changed.size),
    added: plan.writes.filter(({ item }) => !storedByName.has(item)).length,
    removed: plan.removals.length,
    outdated: full.outdated,
    discarded: full.discarded,
    withheld: [...changedBy(full)].filter((item) => !changed.has(item)).length,
  };
}

/** A store replaces a date that is far ahead of its clock, so writing such an item again would not help. */
function withAcceptedDates(imported: readonly Item[], before: readonly Item[], stored: readonly Item[]): Item[] {
  const [beforeByName, storedByName] = [byName(before), byName(stored)];
  return imported.map((one) => {
    const { writtenAtMs } = storedByName.get(one.item) ?? one;
    const isRewritten = writtenAtMs !== beforeByName.get(one.item)?.writtenAtMs;
    return isRewritten && writtenAtMs < one.writtenAtMs ? { ...one, writtenAtMs } : one;
  });
}

function planOf({ items: imported, removes, keepsOrder }: Permitted, stored: readonly Item[], limit: Limit): MergePlan {
  const [importedByName, storedByName] = [byName(imported), byName(stored)];
  const newest = (one: Item): Item => {
    const [theirs = one, ours = theirs] = [importedByName.get(one.item), storedByName.get(one.item)];
    return replacesItem(theirs, ours) ? theirs : ours;
  };
  const kept = byName(limit(stored).map(newest));
  const candidates = imported.filter(({ item }) => !kept.has(item)).map(newest);
  const fitting = byName(fittingItems([...kept.values()], candidates, limit));
  const wanted = imported.flatMap(({ item }) => kept.get(item) ?? fitting.get(item) ?? []);
  const wantedByName = byName(wanted);
  // Each stored item stands for its wanted version, so the steps only concern presence and order.
  const present = stored.flatMap((one) => wantedByName.get(one.item) ?? (removes(one) ? one : []));
  const { steps } = listDifference(wanted, present);
  const appended = new Set(wanted.slice(wanted.findLastIndex(({ item }) => storedByName.has(item)) + 1));
  return {
    removals: steps.filter(({ kind }) => kind === 'remove'),
    writes: wanted.filter((one) => one !== storedByName.get(one.item)),
    moves: steps.flatMap((step): ListStep[] => {
      if (step.kind === 'add') return appended.has(step.item) ? [] : [{ kind: 'move', item: step.item.item, after: step.after }];
      return step.kind === 'move' && !keepsOrder ? [step] : [];
    }),
    outdated: wanted.filter(({ item, writtenAtMs }) => writtenAtMs > importedByName.get(item)!.writtenAtMs).length,
    discarded: imported.length - wanted.length,
  };
}

const byName = (items: readonly Item[]): Map<string, Item> => new Map(items.map((one) => [one.item, one]));
