import { expect, it } from 'vitest';
import { withSharedCheckpoints } from './shared-checkpoints.js';

it('charges a checkpoint by the logged bytes, whichever side it has hit', () => {
  const [small, large] = [
    { us: 100, loggedBytes: 10 },
    { us: 110, loggedBytes: 30 },
  ];
  const hit = ({ us }: typeof small) => ({ us: us + 80, loggedBytes: null });
  const expected = [[110], [140]];
  expect(
    withSharedCheckpoints([
      [small, hit(small)],
      [large, large],
    ]),
  ).toEqual(expected);
  expect(
    withSharedCheckpoints([
      [small, small],
      [hit(large), large],
    ]),
  ).toEqual(expected);
});
