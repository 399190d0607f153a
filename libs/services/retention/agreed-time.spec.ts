import { map, NEVER } from 'rxjs';
import { describe, expect, it } from 'vitest';
import { pause } from '@app/circuit';
import { SimClock } from '@app/time';
import { AgreedTime, type Now } from './agreed-time.js';

const HOUR_MS = 3_600_000;

/** Each host is its zone and its clock's error in hours, or null if it does not respond. The hosts respond in their order. */
function timeOf(hosts: [string, number | null][], ownHours = 0) {
  const clock = new SimClock();
  const clocks = () =>
    hosts.map(([zone, hours], at) => ({
      zone,
      isUp: true,
      wallMs$: hours === null ? NEVER : pause(clock, 10 * at).pipe(map(() => clock.wallMs() + hours * HOUR_MS)),
    }));
  const time = new AgreedTime(
    { clocks },
    clock.at(() => ownHours * HOUR_MS),
  );
  /** Returns the errors of the earliest and the latest time in hours, and whether anything may be deleted. */
  return (): unknown[] => {
    let now: Now | undefined;
    time.read().subscribe((value) => (now = value));
    clock.runUntil(() => now !== undefined, 5_000);
    const hoursOff = (ms: number): number => Math.round((ms - clock.wallMs()) / HOUR_MS) + 0;
    const result = [hoursOff(now!.earliestMs), hoursOff(now!.latestMs), now!.isConfirmed];
    clock.advance(60_000);
    return result;
  };
}

describe('[F39] the agreed time', () => {
  it.each<[string, string, number, unknown[]]>([
    ['gives each zone one vote', 'a1 a1 a1 b0 c0', 1, [0, 0, true]],
    ['waits for the majority within a zone', 'a1 b1 c0 a0 b0 c0 a0 b0 c0', 1, [0, 0, true]],
    ['counts hosts in a single zone', 'a1 a0 a0', 1, [0, 0, true]],
    ['trusts a single host', 'a1', 0, [1, 1, true]],
    ['takes the median if no two zones agree', 'a1 b0 c-1', 1, [0, 0, true]],
    ['waits for a majority of five zones', 'a1 b1 c0 d0 e0', 1, [0, 0, true]],
    ['dates by the later of two zones, and deletes by the earlier', 'a1 b0 c?', 1, [0, 1, true]],
    ['does so if the wrong one is behind', 'a-1 b0 c?', -1, [-1, 0, true]],
    ['deletes nothing if one zone of several responds', 'a1 a1 b? c?', 0, [0, 1, false]],
  ])('%s', (_, hosts, ownHours, expected) => {
    const parsed = hosts
      .split(' ')
      .map((host): [string, number | null] => [host[0]!, host[1] === '?' ? null : Number(host.slice(1))]);
    expect(timeOf(parsed, ownHours)()).toEqual(expected);
  });

  it('lets its last agreement decide between two zones, and deletes nothing once only one responds', () => {
    const hosts: [string, number | null][] = Array.from('abc', (zone) => [zone, 0]);
    const read = timeOf(hosts);
    const afterChange = (at: number, hours: number | null): unknown[] => ((hosts[at]![1] = hours), read(), read());
    expect(read()).toEqual([0, 0, true]);
    afterChange(0, 1);
    expect(afterChange(2, null)).toEqual([0, 0, true]);
    expect(afterChange(1, null)).toEqual([0, 0, false]);
    expect(afterChange(2, 0)).toEqual([0, 0, true]);
  });
});
