import { nodeId, zoneId, type NodeId, type RingMember } from '@app/contracts';
import { SeededRandom } from '@app/time';
import { describe, expect, it } from 'vitest';
import { WITNESSES, witnessesOf } from './witnesses.js';

const member = (zone: string, number: number): RingMember => ({
  node: nodeId(`${zone}${number}`),
  zone: zoneId(`zone-${zone}`),
  region: 'local',
  host: zone,
  port: number,
  weight: 1,
});
const cluster = (zones: string, perZone: number): RingMember[] =>
  zones.split('').flatMap((zone) => Array.from({ length: perZone }, (_, i) => member(zone, i + 1)));
const A1 = nodeId('a1');
const newIn = (after: readonly NodeId[], before: readonly NodeId[]): number =>
  after.filter((node) => !before.includes(node)).length;

describe('[W11] the witnesses of a node', () => {
  it('are all others in a cluster of up to seven nodes, otherwise six, two from each of three zones', () => {
    expect(witnessesOf(A1, cluster('abc', 1))).toHaveLength(2);
    expect(new Set(witnessesOf(A1, [...cluster('abc', 2), member('a', 3)]))).toEqual(
      new Set(['a2', 'a3', 'b1', 'b2', 'c1', 'c2']),
    );
    const many = witnessesOf(A1, cluster('abc', 24));
    expect(
      many
        .map((node) => node[0]!)
        .toSorted((a, b) => a.localeCompare(b))
        .join(''),
    ).toBe('aabbcc');
    expect(many).not.toContain(A1);
    expect(witnessesOf(A1, [member('a', 1)])).toEqual([]);
  });

  it('every node is a witness for about equally many others', () => {
    const members = cluster('abc', 24);
    const times = new Map<NodeId, number>();
    for (const { node } of members)
      for (const witness of witnessesOf(node, members)) times.set(witness, (times.get(witness) ?? 0) + 1);
    expect(Math.max(...times.values())).toBeLessThanOrEqual(2.5 * WITNESSES);
  });

  it('a membership change replaces at most one of them, during the change and after it', () => {
    const random = new SeededRandom(7);
    for (let run = 0; run < 2_000; run++) {
      const count = 3 + random.below(5);
      const members = cluster('abcdefg'.slice(0, 1 + random.below(7)), 8).filter(
        ({ node }) => node === A1 || random.fraction() < 0.5,
      );
      const left = random.pick(members);
      const joined = member(random.fraction() < 0.5 ? left.zone.slice(-1) : 'x', 9);
      const isReplacement = joined.zone === left.zone && random.fraction() < 0.5;
      const joint = [...members, joined];
      const after = isReplacement ? joint.filter((each) => each === joined || each !== left) : joint;
      const sets = [members, joint, after].map((set) => witnessesOf(A1, set, count));
      for (const one of sets) for (const other of sets) expect(newIn(one, other)).toBeLessThanOrEqual(1);
    }
  });
});
