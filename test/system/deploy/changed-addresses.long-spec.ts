/** The membership record keeps the initial addresses. Changing TRIPTYCH_MEMBERS must be enough to stop using them (docs/operate/membership.md). */
import fs from 'node:fs';
import { expect, it, onTestFinished } from 'vitest';
import { WireCluster } from '../../../libs/data-tools/backup/testing/wire-cluster.js';

it('store nodes and their clients use the configured addresses, not those that the cluster was founded with', async () => {
  const before = await WireCluster.start();
  onTestFinished(() => before.end());
  const after = await WireCluster.create();
  onTestFinished(() => after.end());
  await before.add('alien');
  for (const { node } of before.members) await expect.poll(() => before.filmsOn(node), { timeout: 20_000 }).toEqual(['alien']);
  for (const { node } of before.members) await before.stopNode(node);
  expect(after.members[0]!.port).not.toBe(before.members[0]!.port);

  // c1 starts on an empty disk, so it knows only the new addresses.
  for (const node of ['a1', 'b1']) fs.renameSync(before.in(node), after.in(node));
  await after.startAll();
  await expect.poll(() => after.add('brazil').then(() => true), { timeout: 20_000 }).toBe(true);
  for (const { node } of after.members)
    await expect.poll(() => after.filmsOn(node), { timeout: 20_000 }).toEqual(['alien', 'brazil']);
  // Like a gateway, a backup learns the addresses from a store node.
  await after.backUp();
  expect(await after.films()).toEqual(['alien', 'brazil']);
});
