import { TriptychError } from '@app/contracts';
import { SimClock } from '@app/time';
import { expect, it } from 'vitest';
import { BlackHoles } from './black-holes.js';

function probing(isLost: (isLarge: boolean, callCount: number) => boolean) {
  const clock = new SimClock();
  const link = { isLost, callCount: 0 };
  const call = async (_peer: string, _call: unknown, headers?: object): Promise<never> => {
    throw new TriptychError(link.isLost(headers !== undefined, link.callCount++) ? 'SERVICE_UNREACHABLE' : 'ROUTE_UNKNOWN', '');
  };
  const holes = new BlackHoles({ call }, clock);
  holes.suspect('b1');
  /** Returns the reported peers after each round. */
  const rounds = async (count: number): Promise<string[]> => {
    const reported = [];
    for (let round = 0; round < count; round++) {
      clock.advance(1_000);
      await new Promise(setImmediate);
      reported.push(holes.peers.join());
    }
    return reported;
  };
  return { link, holes, rounds };
}

it('a link that loses only large probes is reported from the third round until one arrives', async () => {
  const { link, holes, rounds } = probing((isLarge, callCount) => isLarge || callCount === 8);
  expect(await rounds(7)).toEqual(['', '', 'b1', 'b1', 'b1', 'b1', 'b1']);
  expect(holes.problems()).toEqual([{ kind: 'mtu', detail: expect.stringMatching(/b1.*MTU black hole/) }]);
  link.isLost = () => false;
  expect(await rounds(1)).toEqual(['']);
});

it.each([
  ['healthy', () => false, 2],
  ['down', () => true, 3],
  ['briefly lossy', (isLarge: boolean, callCount: number) => isLarge && callCount < 4, 6],
])('a link that is %s is not reported, and its probes end', async (_, isLost, callCount) => {
  const { link, rounds } = probing(isLost);
  expect((await rounds(10)).join('')).toBe('');
  expect(link.callCount).toBe(callCount);
});
