/** Runs the gateway's token code and the store of the previous release on today's abridged tokens and event ids. */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, realpathSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { firstValueFrom } from 'rxjs';
import { expect, it, onTestFinished } from 'vitest';
import { type CommitRequest, PATTERNS } from '@app/contracts';
import { sealRetryToken, type UncertainWrite } from '@app/list-store';
import { sealEventId } from '@app/nest/events/event-id';
import { decodeSeen, encodeDelta, Fingerprint } from '@app/store';
import { causalSessionMemory } from '@app/store-client';
import { clientOf, TokenDevice } from '@app/store-client/testing';
import { addOf, ageRows, favorites, testCluster, writesOfStarts } from '@app/store/testing';
import { lacks } from '../support/capability.js';
import { buildAgainstRelease, FORMER_RELEASE, whyNoRelease } from '../support/former-release.js';
import type { Presented } from './aged-tokens-program.js';

const KEY = 'a throwaway key of the test';
const SECRETS = [{ id: 'k', key: Buffer.from(KEY) }];

/** The event id shows x, y and z. The session has then removed x, and its removal of y has an unknown outcome. */
async function listOf(user: string, starts: number): Promise<Presented['lists'][number]> {
  const cluster = testCluster({ seed: 7 });
  const row = favorites(user);
  ageRows(cluster, [row], starts);
  const via = { cluster, ...clientOf(cluster) };
  const deltas = writesOfStarts(starts).map((delta) => encodeDelta(delta));
  via.transport.lose = (pattern, payload) => {
    if (pattern === PATTERNS.commit) deltas.push((payload as CommitRequest).delta);
    return null;
  };
  const device = new TokenDevice();
  for (const item of ['x', 'y', 'z']) device.write(via, row, item, addOf());
  const event = firstValueFrom(via.store.watch(row, cluster.context(Infinity)));
  cluster.advance(100);
  const eventId = sealEventId(causalSessionMemory.abridgeEvent!((await event).seen), row, user, SECRETS)!;
  device.list(via, row, 'ONE');
  device.write(via, row, 'x', { kind: 'remove' }, 'ONE');
  expect(Fingerprint.of(decodeSeen(device.token.seenOf(row)!))).not.toBeNull();
  via.transport.lose = (pattern) => (pattern === PATTERNS.commit ? false : null);
  const lost = cluster.begin(via.store.write({ ...row, item: 'y', operation: { kind: 'remove' } }, cluster.context()));
  cluster.advance(2_000);
  return {
    user,
    deltas: deltas.map((delta) => Buffer.from(delta).toString('base64')),
    session: device.token.seal(user, SECRETS),
    retry: sealRetryToken((lost.error as UncertainWrite).pending, user, SECRETS)!,
    eventId,
  };
}

it.skipIf(lacks('release', whyNoRelease(FORMER_RELEASE)))(
  'the previous release accepts abridged session tokens, retry tokens and event ids, with a zone down',
  { timeout: 120_000 },
  async () => {
    const directory = realpathSync(mkdtempSync(path.join(tmpdir(), 'aged-tokens-')));
    onTestFinished(() => rmSync(directory, { recursive: true }));
    const program = await buildAgainstRelease(FORMER_RELEASE, directory, 'test/compatibility/aged-tokens-program.ts');
    // The replicas remember every operation of the first list, so they would send changes if they misread its event id.
    const presented: Presented = { key: KEY, lists: [await listOf('ann', 12), await listOf('bob', 600)] };
    const outcomes: unknown = JSON.parse(
      execFileSync(process.execPath, [program], { input: JSON.stringify(presented) }).toString(),
    );
    const expected = {
      hasBasis: true,
      isIdOpen: true,
      stream: [['y', 'z']],
      first: { items: ['y', 'z'], tokenAhead: false },
      afterRetry: ['z'],
      removed: 1,
    };
    expect(outcomes).toEqual([expected, expected]);
  },
);
