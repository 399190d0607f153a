import type { ConsoleNode, HeldItem, HeldRow, NodeTold, ReplicaRow } from '@app/contracts';
import { describe, expect, it } from 'vitest';
import { replicaTable, summarize } from './replica-table.js';

const item = (name: string, dot: string): HeldItem => ({
  item: name,
  position: 'm',
  versions: [{ facet: 'cell', dot, atMs: 1, superseded: [], value: '' }],
});
const row = (digest: string, ...items: HeldItem[]): HeldRow => ({
  digest,
  vote: true,
  damaged: false,
  itemCount: items.length,
  context: [
    { actor: 'x', from: 1, to: 2 },
    { actor: 'y', from: 5, to: 5 },
  ],
  void: [],
  items,
});
const replica = (node: string, held: HeldRow | null): ReplicaRow => ({ node, zone: `zone-${node[0]}`, row: held });
const shown = (...replicas: ReplicaRow[]) => replicaTable({ user: 'ann', replicas });

const nodes = (told: Partial<NodeTold> = {}) =>
  ['a0', 'a1', 'a2'].map((node) => ({ node, told: { isReady: true, down: [], ...told } }) as ConsoleNode);

describe('one list side by side', () => {
  it('has a line for each film and a column for each replica, and is equal if the digests are', () => {
    const same = row('d1', item('heat', 'x:1'), item('ran', 'x:2'));
    const table = shown(replica('a1', same), replica('b1', same), replica('c1', same));
    expect(table.isEqual).toBe(true);
    expect(table.films.map(({ film, isEqual }) => [film, isEqual])).toEqual([
      ['heat', true],
      ['ran', true],
    ]);
    expect(table.replicas[0]).toEqual({
      node: 'a1',
      zone: 'zone-a',
      status: 'equal',
      digest: 'd1',
      applied: 3,
      vote: true,
      films: { held: 2, told: 2 },
    });
  });

  it('shows which replica lacks a film, and marks that one as different', () => {
    const table = shown(
      replica('a1', row('d1', item('heat', 'x:1'))),
      replica('b1', row('d2', item('heat', 'x:1'), item('ran', 'x:2'))),
      replica('c1', row('d2', item('heat', 'x:1'), item('ran', 'x:2'))),
    );
    expect(table.isEqual).toBe(false);
    expect(table.replicas.map(({ status }) => status)).toEqual(['different', 'equal', 'equal']);
    expect(
      table.films.map(({ film, isEqual, cells }) => [
        film,
        isEqual,
        cells.map((cell) => (typeof cell === 'string' ? cell : cell.length)),
      ]),
    ).toEqual([
      ['heat', true, [1, 1, 1]],
      ['ran', false, ['absent', 1, 1]],
    ]);
  });

  it('tells apart a film that was added by two operations', () => {
    expect(
      shown(replica('a1', row('d1', item('heat', 'x:1'))), replica('b1', row('d2', item('heat', 'y:1')))).films[0]!.isEqual,
    ).toBe(false);
  });

  it('does not know whether a damaged replica has a film', () => {
    const same = row('d1', item('heat', 'x:1'));
    const table = shown(replica('a1', same), replica('b1', { ...row('d2'), damaged: true, vote: false }), replica('c1', same));
    expect(table.films[0]).toMatchObject({ isEqual: true, cells: [expect.any(Array), 'unknown', expect.any(Array)] });
  });

  it('ignores a replica that does not answer', () => {
    const same = row('d1', item('heat', 'x:1'));
    const table = shown(replica('a1', same), replica('b1', null), replica('c1', same));
    expect(table.isEqual).toBe(true);
    expect(table.films[0]).toMatchObject({ isEqual: true, cells: [expect.any(Array), 'unknown', expect.any(Array)] });
    expect(table.replicas[1]).toEqual({
      node: 'b1',
      zone: 'zone-b',
      status: 'silent',
      digest: null,
      applied: null,
      vote: false,
      films: null,
    });
    expect(shown()).toEqual({ replicas: [], films: [], isEqual: true, differsInRest: false });
  });

  it('does not know whether a replica that sent only a part of its list has a film', () => {
    const whole = row('d1', item('heat', 'x:1'), item('ran', 'x:2'));
    const first = { ...row('d2', item('heat', 'x:1')), itemCount: 340 };
    const table = shown(replica('a1', whole), replica('b1', first));
    expect(table.films.map(({ film, isEqual, cells }) => [film, isEqual, cells[1]])).toEqual([
      ['heat', true, expect.any(Array)],
      ['ran', true, 'unknown'],
    ]);
    expect(table.replicas[1]!.films).toEqual({ held: 340, told: 1 });
  });

  it('marks a difference beyond the films that are shown', () => {
    const long = (digest: string, itemCount: number) => ({ ...row(digest, item('heat', 'x:1')), itemCount });
    const table = shown(replica('a0', long('d1', 250)), replica('a1', long('d1', 250)), replica('a2', long('d2', 249)));
    expect(table.differsInRest).toBe(true);
    expect(summarize(table, nodes())).toEqual({ text: 'The replicas differ beyond the films that are shown.', tone: 'bad' });
  });

  it('marks a film that the shown part of a long list lacks, and lists it first', () => {
    const [a, b, c] = ['a', 'b', 'c'].map((name) => ({ ...item(name, `${name}:1`), position: name }));
    const table = shown(
      replica('a0', { ...row('d1', a!, b!), itemCount: 9 }),
      replica('a1', { ...row('d2', a!, c!), itemCount: 8 }),
    );
    expect(table.films.map(({ film, isEqual }) => `${film} ${isEqual}`)).toEqual(['b false', 'a true', 'c true']);
  });

  it.each<Partial<NodeTold>>([{ isReady: false }, { down: ['a0', 'a1', 'a2'] }])(
    'is not green if equal replicas report %j',
    (told) => {
      const table = shown(...['a0', 'a1', 'a2'].map((node) => replica(node, row('d1'))));
      expect(summarize(table, nodes(told))).toEqual({ text: expect.stringContaining('Too few replicas'), tone: 'bad' });
    },
  );

  it('marks every replica as different if no row has a majority among those that answered', () => {
    const statuses = (...digests: (string | null)[]) =>
      shown(...digests.map((digest, i) => replica(`a${i}`, digest === null ? null : row(digest)))).replicas.map(
        ({ status }) => status,
      );
    expect(statuses('d1', 'd2', null)).toEqual(['different', 'different', 'silent']);
    expect(statuses('d1', 'd2', 'd3')).toEqual(['different', 'different', 'different']);
    expect(statuses('d1', 'd2', 'd2')).toEqual(['different', 'equal', 'equal']);
    expect(statuses('d1', null, null)).toEqual(['equal', 'silent', 'silent']);
  });

  it.each<[(string | null)[], string, string]>([
    [[], 'No replica has responded yet.', 'quiet'],
    [[null, null, null], 'No replica is responding.', 'bad'],
    [['d1'], 'There is only one replica.', 'quiet'],
    [['d1', 'd2', null], 'The replicas differ; a2 is not responding.', 'bad'],
    [['d1', 'd1', null], '2 replicas have this list; a2 is not responding.', 'warning'],
    [['d1', 'd1', 'd1'], 'All 3 replicas agree.', 'alike'],
    [['d1', null, null], 'Too few replicas are ready for a quorum. 1 replica has this list; a1, a2 are not responding.', 'bad'],
  ])('of %j is summed up: %s', (digests, text, tone) => {
    expect(
      summarize(shown(...digests.map((digest, i) => replica(`a${i}`, digest === null ? null : row(digest)))), nodes()),
    ).toEqual({ text, tone });
  });
});
