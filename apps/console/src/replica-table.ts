/** Compares one list across its replicas, with a line for each film that any replica holds. */
import type { ConsoleList, HeldRow, HeldVersion } from '@app/contracts';
import { plural } from './quantities.js';

export interface ReplicaTable {
  readonly replicas: readonly ReplicaColumn[];
  readonly films: readonly FilmLine[];
  readonly isEqual: boolean;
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

/** 'unknown' if the replica did not respond, is damaged, or sent only part of its list. */
export type FilmCell = readonly HeldVersion[] | 'absent' | 'unknown';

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
  const films = [...new Set(longestFirst.flat().map(({ item }) => item))];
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
    films: films.map((film) => {
      const cells = replicas.map(({ row }) => cellOf(row, film));
      const told = new Set(cells.flatMap((cell) => (cell === 'unknown' ? [] : [dotsOf(cell)])));
      return { film, cells, isEqual: told.size <= 1 };
    }),
    isEqual: new Set(digests).size <= 1,
  };
}

function cellOf(row: HeldRow | null, film: string): FilmCell {
  const held = row?.items.find(({ item }) => item === film);
  if (held !== undefined) return held.versions;
  return row === null || row.damaged || row.items.length < row.itemCount ? 'unknown' : 'absent';
}

const dotsOf = (cell: readonly HeldVersion[] | 'absent'): string =>
  cell === 'absent'
    ? ''
    : cell
        .map(({ dot }) => dot)
        .sort()
        .join(' ');

const majorityDigest = (digests: readonly string[]): string | undefined =>
  digests.find((digest) => 2 * digests.filter((other) => other === digest).length > digests.length);

export function summarize({ replicas, isEqual }: ReplicaTable): {
  readonly text: string;
  readonly tone: 'alike' | 'bad' | 'quiet';
} {
  const silent = replicas.filter(({ status }) => status === 'silent').map(({ node }) => node);
  const answered = replicas.length - silent.length;
  if (replicas.length === 0) return { text: 'No replica has responded yet.', tone: 'quiet' };
  if (answered === 0) return { text: 'No replica is responding.', tone: 'bad' };
  if (!isEqual) return { text: 'The replicas differ.', tone: 'bad' };
  if (replicas.length === 1) return { text: 'There is only one replica.', tone: 'quiet' };
  if (silent.length === 0) return { text: `All ${answered} replicas agree.`, tone: 'alike' };
  const missing = `${silent.join(', ')} ${silent.length === 1 ? 'is' : 'are'} not responding`;
  return { text: `${plural(answered, 'replica')} ${answered === 1 ? 'has' : 'have'} this list; ${missing}.`, tone: 'alike' };
}
