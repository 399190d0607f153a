/** Compares one list across its replicas, with a line for each film that any replica holds. */
import type { ConsoleList, ConsoleNode, HeldItem, HeldRow, HeldVersion } from '@app/contracts';
import { plural } from './quantities.js';

export interface ReplicaTable {
  readonly replicas: readonly ReplicaColumn[];
  /** In list order. If a list is truncated, the lines that differ come first. */
  readonly films: readonly FilmLine[];
  readonly isEqual: boolean;
  /** Whether truncated lists differ, although none of their lines does. */
  readonly differsInRest: boolean;
}

export interface ReplicaColumn {
  readonly node: string;
  readonly zone: string;
  /** 'different' if the row differs from that of the majority of responding replicas, or if there is no majority. */
  readonly status: 'equal' | 'different' | 'silent';
  readonly digest: string | null;
  readonly applied: number | null;
  readonly vote: boolean;
  /** The number of films that the replica holds, and the number it sent (long lists are truncated). Null without a response. */
  readonly films: { readonly held: number; readonly told: number } | null;
}

/**
 * 'unknown' if the replica did not respond, is damaged, or sent a part of its list that ends before the film's position.
 * 'elsewhere' if that part extends beyond the position.
 */
export type FilmCell = readonly HeldVersion[] | 'absent' | 'elsewhere' | 'unknown';

export interface FilmLine {
  readonly film: string;
  /** In the order of the replicas. */
  readonly cells: readonly FilmCell[];
  /** Whether all replicas with a known state hold the same versions of the film. */
  readonly isEqual: boolean;
}

export function replicaTable({ replicas }: ConsoleList): ReplicaTable {
  const digests = replicas.flatMap(({ row }) => (row === null ? [] : [row.digest]));
  const common = majorityDigest(digests);
  // Use the order of the longest list, and append the films that are missing from it.
  const longestFirst = replicas.flatMap(({ row }) => (row === null ? [] : [row.items])).toSorted((a, b) => b.length - a.length);
  const films = [...Map.groupBy(longestFirst.flat(), ({ item }) => item).values()].map(([held]): FilmLine => {
    const cells = replicas.map(({ row }) => cellOf(row, held!));
    const told = new Set(cells.flatMap((cell) => (cell === 'unknown' ? [] : [dotsOf(cell)])));
    return { film: held!.item, cells, isEqual: told.size <= 1 };
  });
  const isEqual = new Set(digests).size <= 1;
  const isTruncated = replicas.some(({ row }) => row !== null && !row.damaged && row.items.length < row.itemCount);
  return {
    replicas: replicas.map(({ node, zone, row }) => ({
      node,
      zone,
      status: row === null ? 'silent' : row.digest === common ? 'equal' : 'different',
      digest: row?.digest ?? null,
      applied: row === null ? null : row.context.reduce((sum, { from, to }) => sum + to - from + 1, 0),
      vote: row?.vote ?? false,
      films: row && { held: row.itemCount, told: row.items.length },
    })),
    films: isTruncated ? films.toSorted((a, b) => Number(a.isEqual) - Number(b.isEqual)) : films,
    isEqual,
    differsInRest: isTruncated && !isEqual && films.every((film) => film.isEqual),
  };
}

function cellOf(row: HeldRow | null, film: HeldItem): FilmCell {
  if (row === null || row.damaged) return 'unknown';
  const held = row.items.find(({ item }) => item === film.item);
  if (held !== undefined) return held.versions;
  if (row.items.length >= row.itemCount) return 'absent';
  return row.items.some(({ position }) => position > film.position) ? 'elsewhere' : 'unknown';
}

const dotsOf = (cell: Exclude<FilmCell, 'unknown'>): string =>
  typeof cell === 'string'
    ? ''
    : cell
        .map(({ dot }) => dot)
        .sort()
        .join(' ');

const majorityDigest = (digests: readonly string[]): string | undefined =>
  digests.find((digest) => 2 * digests.filter((other) => other === digest).length > digests.length);

/** Green only if all replicas respond, agree and can serve the list. */
export function summarize(
  { replicas, isEqual, differsInRest }: ReplicaTable,
  nodes: readonly ConsoleNode[],
): { readonly text: string; readonly tone: 'alike' | 'warning' | 'bad' | 'quiet' } {
  const silent = replicas.filter(({ status }) => status === 'silent').map(({ node }) => node);
  const answered = replicas.length - silent.length;
  if (replicas.length === 0) return { text: 'No replica has responded yet.', tone: 'quiet' };
  if (answered === 0) return { text: 'No replica is responding.', tone: 'bad' };
  const missing = silent.length === 0 ? '' : `; ${silent.join(', ')} ${silent.length === 1 ? 'is' : 'are'} not responding`;
  const agreement = !isEqual
    ? `The replicas differ${differsInRest ? ' beyond the films that are shown' : ''}${missing}.`
    : replicas.length === 1
      ? 'There is only one replica.'
      : silent.length === 0
        ? `All ${answered} replicas agree.`
        : `${plural(answered, 'replica')} ${answered === 1 ? 'has' : 'have'} this list${missing}.`;
  const voters = nodes.filter(({ node, told }) => told?.isReady && replicas.some((one) => one.node === node && one.vote));
  const hasQuorum = voters.some(
    ({ told }) => 2 * voters.filter(({ node }) => !told!.down.includes(node)).length > replicas.length,
  );
  if (!hasQuorum) return { text: `Too few replicas are ready for a quorum. ${agreement}`, tone: 'bad' };
  if (!isEqual) return { text: agreement, tone: 'bad' };
  return { text: agreement, tone: voters.length < replicas.length ? 'warning' : replicas.length === 1 ? 'quiet' : 'alike' };
}
