/** Deploys a stricter limit on real hosts, in applications that have credentials. */
import { Test } from '@nestjs/testing';
import { AS_SERVICE, clientOf, defineList, ListsModule, TriptychModule } from '@triptych-queue/triptych/nest';
import { firstValueFrom, type Observable } from 'rxjs';
import { expect, it, onTestFinished, vi } from 'vitest';
import { LoopbackHosts, POLL } from '../../support/hosts/loopback-hosts.js';

const patiently = <T>(call: () => Observable<T>): Promise<T> => vi.waitFor(() => firstValueFrom(call()), POLL);

it('[F41] a stricter limit deletes nothing until the command that status names', { timeout: 300_000 }, async () => {
  const hosts = new LoopbackHosts();
  onTestFinished(() => hosts.remove());
  await hosts.create();
  const credential = await hosts.operate('invite --application shop --write history');
  const warnings: string[] = [];
  async function replica(keepNewest: number) {
    class History extends clientOf(defineList('history', { kind: 'set', keepNewest })) {}
    vi.stubEnv('TRIPTYCH_CREDENTIAL', credential).stubEnv('TRIPTYCH_ZONE', 'a');
    const note = (...parts: unknown[]): void => void warnings.push(JSON.stringify(parts));
    const imports = [
      TriptychModule.forRoot({ log: { debug() {}, info() {}, warn: note, error: note } }),
      ListsModule.forFeature({ service: History, routes: false }),
    ];
    const app = await Test.createTestingModule({ imports }).compile();
    vi.unstubAllEnvs();
    let closed: Promise<void> | undefined;
    const close = (): Promise<void> => (closed ??= app.close());
    onTestFinished(close);
    const history = (await app.init()).get(History);
    const items = async (user: string): Promise<string> =>
      (await patiently(() => history.page({ user, limit: 9, level: 'QUORUM' }, AS_SERVICE))).items
        .map(({ item }) => item)
        .join('');
    return { history, items, close };
  }
  const outputOf = (words: string): Promise<string> => hosts.operate(words).catch((error: Error) => `failed: ${error.message}`);

  const former = await replica(5);
  for (const user of ['ann', 'bob'])
    for (const item of 'abcde') await patiently(() => former.history.add({ user, item }, AS_SERVICE));
  await patiently(() => former.history.add({ user: 'cay', item: 'a' }, AS_SERVICE));
  expect(await outputOf('lists tighten history --keep-newest 7')).toMatch(/^failed: .*Deploy that limit first/s);

  const stricter = await replica(2);
  await patiently(() => stricter.history.add({ user: 'ann', item: 'f' }, AS_SERVICE));
  expect([await stricter.items('ann'), await former.items('ann')]).toEqual(['bcdef', 'bcdef']);
  const command = 'lists tighten user-sets.history --keep-newest 2';
  await expect.poll(() => outputOf(command), POLL).toMatch(/^failed: .*shop-\w+ still declares keepNewest 5/s);
  await former.close();
  await expect.poll(() => outputOf('status'), POLL).toContain(command);
  await expect.poll(() => warnings.join(), POLL).toContain(command);

  expect(await outputOf(command)).toMatch(/^failed: (?=.*deletes 6 items of 2 users)(?=.*--yes)/s);
  expect(await stricter.items('bob')).toBe('abcde');
  expect(await outputOf(`${command} --yes`)).toContain('now has keepNewest 2');
  await expect.poll(() => stricter.items('bob'), POLL).toBe('de');
  expect(JSON.parse(await hosts.operate('users export ann')).lists.history).toHaveLength(2);
  await expect.poll(() => outputOf('status'), POLL).not.toContain('tighten');
  expect(await outputOf(command)).toContain('already has');
});
