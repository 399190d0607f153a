import { expect, it } from 'vitest';
import type { ChainPart, RestorePoint } from '../format/restore-point.js';
import { chainsAt, chooseRestorePoint } from './choose-restore-point.js';
import { memberOf } from '../testing/members.js';

const SECOND = 1_000;
const ZONES = ['a', 'b', 'c'];

function part(node: string, folder: string, names: string[], more: Partial<ChainPart> = {}): ChainPart {
  return {
    node,
    directory: 'd',
    folder,
    files: names.map((name) => ({ name, sizeBytes: 1 })),
    throughLsn: 10,
    markLsn: 10,
    sinceLsn: 0,
    isComplete: true,
    ...more,
  };
}

function point(second: number, nodes: ChainPart[], more: Partial<RestorePoint> = {}): RestorePoint {
  const mark = { id: `mark-${second}`, sentAtMs: second * SECOND };
  return {
    format: 1,
    clusterId: 'c',
    release: null,
    mark,
    zones: 3,
    nodesPerZone: 1,
    replicationFactor: 3,
    epoch: 1,
    members: ZONES.map((zone) => memberOf(`${zone}1`, zone)),
    nodes,
    ...more,
  };
}

const at = (points: RestorePoint[], second: number) => chooseRestorePoint(points, second * SECOND, 'dir');

it('a node that missed the mark is restored to its mark before, from the chain that it had then', () => {
  const points = [
    point(1, [part('a1', 'a1-1', ['log-1']), part('b1', 'b1-1', ['log-1']), part('x1', 'x1-1', ['log-1'])]),
    point(2, [part('a1', 'a1-1', ['log-2']), part('b1', 'b1-1', ['log-2'])]),
    point(3, [part('a1', 'a1-3', ['checkpoint-2', 'log-3'])]),
    point(4, [part('a1', 'a1-3', ['log-4']), part('b1', 'b1-1', ['log-3'])]),
  ];
  expect(chainsAt(points, points[2]!)).toEqual([
    { folder: 'a1-3', names: ['checkpoint-2', 'log-3'], mark: 'mark-3' },
    { folder: 'b1-1', names: ['log-1', 'log-2'], mark: 'mark-2' },
  ]);
});

it('a time between two restore points cuts the logs of the nodes that took part in both; another is as it was at the first', () => {
  const points = [
    point(
      60,
      ZONES.map((zone) => part(`${zone}1`, `${zone}1-1`, ['log-1'])),
    ),
    // b1 has a new chain, but that chain reaches back to before the first mark. c1 has lost its disk.
    point(120, [
      part('a1', 'a1-1', ['log-2']),
      part('b1', 'b1-2', ['checkpoint-5', 'log-1', 'log-2'], { sinceLsn: 9 }),
      part('c1', 'c1-2', ['log-1'], { directory: 'new' }),
    ]),
  ];
  expect(at(points, 60.5)).toMatchObject({
    atMs: 60 * SECOND,
    chains: [{ mark: 'mark-60' }, { mark: 'mark-60' }, { mark: 'mark-60' }],
  });
  const cut = { after: points[0]!.mark, before: points[1]!.mark, atMs: 90 * SECOND };
  expect(at(points, 90)).toMatchObject({
    point: points[0],
    atMs: 90 * SECOND,
    chains: [
      { folder: 'a1-1', names: ['log-1', 'log-2'], mark: 'mark-120', cut },
      { folder: 'b1-2', names: ['checkpoint-5', 'log-1', 'log-2'], mark: 'mark-120', cut },
      { folder: 'c1-1', names: ['log-1'], mark: 'mark-60' },
    ],
  });
  expect(['a1-1', 'b1-2', 'c1-1'].map((folder) => at(points, 90).canLack(new Set([folder])))).toEqual([false, false, true]);
  expect(at(points, 60).canLack(new Set(['a1-1']))).toBe(true);
  expect(at(points, 60).canLack(new Set(['a1-1', 'b1-1']))).toBe(false);
  expect(() => at(points, 120.5)).toThrow('dir can be restored up to 1970-01-01T00:02:00.000Z');
});

it('a time that can be in several places, because the clock was wrong, is rejected; a restore point never is', () => {
  const all = ZONES.map((zone) => part(`${zone}1`, `${zone}1-1`, ['log-1']));
  const pointsAt = (...seconds: number[]): RestorePoint[] => seconds.map((second) => point(second, all));
  // One run had a clock that was behind.
  const behind = pointsAt(1_000, 2_000, 500, 3_000, 4_000);
  for (const second of [600, 1_500, 2_500])
    expect(() => at(behind, second)).toThrow('the clock of the backup host went backwards');
  expect(() => at(behind, 2_500)).toThrow(
    /between 1970-01-01T00:33:20.000Z and 1970-01-01T00:08:20.000Z, or between 1970-01-01T00:08:20.000Z and 1970-01-01T00:50:00.000Z: choose one of these/,
  );
  for (const second of [500, 1_000, 2_000, 3_000, 3_500, 4_000]) expect(at(behind, second).atMs).toBe(second * SECOND);
  expect(() => at(behind.slice(0, 3), 2_500)).toThrow('or after 1970-01-01T00:08:20.000Z');
  // One run had a clock that was ahead.
  const ahead = pointsAt(1_000, 2_000, 90_000, 3_000, 4_000);
  for (const second of [3_500, 5_000]) expect(() => at(ahead, second)).toThrow('went backwards');
  for (const second of [1_500, 2_000, 3_000, 4_000, 90_000]) expect(at(ahead, second).atMs).toBe(second * SECOND);
});

it('a time between two restore points is rejected if writes could be missing; the message names the restore points', () => {
  const all = (more: Partial<ChainPart> = {}) =>
    ZONES.map((zone) => part(`${zone}1`, `${zone}1-1`, ['log-1'], zone === 'a' ? {} : more));
  const rejection = (why: string) =>
    `between 1970-01-01T00:01:00.000Z and 1970-01-01T00:02:00.000Z, ${why}: choose one of these two times with --at`;
  expect(() => at([point(60, all()), point(120, all({ isComplete: false }))], 90)).toThrow(
    rejection('too few nodes stayed available and up to date'),
  );
  expect(() => at([point(60, all()), point(120, all({ directory: 'new' }))], 90)).toThrow(
    rejection('too few nodes stayed available and up to date'),
  );
  expect(() => at([point(60, all()), point(120, all({ sinceLsn: 10 }))], 90)).toThrow(
    rejection('nodes trimmed their logs before they were backed up (back up more often)'),
  );
  expect(() => at([point(60, all()), point(120, all(), { epoch: 3 })], 90)).toThrow(
    rejection('the members of the cluster changed'),
  );
  expect(at([point(60, all()), point(120, all(), { epoch: 2 })], 90).atMs).toBe(90 * SECOND);
});

it('[B8] a time around the end of a membership change needs a majority of the old replicas and of the new ones', () => {
  const partsOf = (...nodes: string[]): ChainPart[] => nodes.map((node) => part(node, `${node}-1`, ['log-1']));
  const replaced = { epoch: 3, members: [memberOf('a1', 'a'), memberOf('b1', 'b'), memberOf('c2', 'c')] };
  const around = (before: string[], after: string[]): RestorePoint[] => [
    point(60, partsOf(...before), { epoch: 2 }),
    point(120, partsOf(...after), replaced),
  ];
  expect(at(around(['a1', 'b1'], ['a1', 'b1', 'c2']), 90).atMs).toBe(90 * SECOND);
  expect(() => at(around(['a1', 'c1'], ['a1', 'c2']), 90)).toThrow('the members of the cluster changed');
});
