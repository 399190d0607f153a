/** Runs `triptych import` against real store nodes. */
import { writeFileSync } from 'node:fs';
import { lastValueFrom, throwError } from 'rxjs';
import { beforeAll, expect, it, vi } from 'vitest';
import { TriptychError, zoneId } from '@app/contracts';
import { callContext } from '@app/migration-control';
import { publishList } from '@app/privacy';
import { describeList } from '@app/services';
import { connectListStore, ReplicatedListStore, whenReady } from '@app/store-client';
import { systemClock } from '@app/time';
import { triptych } from '../../../apps/cli/src/testing/triptych.js';
import { CLUSTER_ID, WireCluster } from '../backup/testing/wire-cluster.js';
import { Stays } from './testing/stays.js';

const DECLARED = '--list stays --declaration libs/data-tools/import/testing/stays.ts';

let cluster: WireCluster;
let fileCount = 0;
beforeAll(async () => {
  cluster = await WireCluster.start();
  const connection = connectListStore({ seeds: cluster.members, clusterId: CLUSTER_ID, nodeName: 'app', zone: zoneId('a') });
  await whenReady(connection);
  await lastValueFrom(publishList(connection.store, describeList(Stays.declaration), () => callContext(systemClock))).finally(
    () => connection.close(),
  );
  const activate = () => cluster.write('a', { kind: 'remove' }, { table: 'user-maps', row: 'ann:stays' });
  await vi.waitFor(activate, { timeout: 30_000 });
  return () => cluster.end().finally(() => vi.restoreAllMocks());
});

async function run(text: string, flags: string): Promise<[code: unknown, output: string]> {
  const file = cluster.in(`file${fileCount++}`);
  writeFileSync(file, text);
  const { code, lines, errors } = await triptych(['import', file, ...flags.split(' ')], {
    TRIPTYCH_ZONE: 'a',
    ...cluster.environment,
  });
  return [code, [...lines, ...errors].join('\n')];
}

it("the application's own schema checks and transforms each value", async () => {
  const valid = 'user,item,from,to,room\nann,a,1,2, b7 \n';
  expect(await run(`${valid}ann,b,2,1,b7\nann,c,1,2,b77\n`, DECLARED)).toEqual([
    1,
    expect.stringMatching(/line 3: .*ends too early \(the value is {"from":2,"to":1,"room":"b7"}\)\n.*line 4: .*room/),
  ]);
  expect(await cluster.list('user-maps', 'ann:stays')).toEqual([]);
  expect(await run(valid, '--list stays')).toEqual([1, expect.stringMatching(/^[^\n]*refine.*add --declaration FILE[^\n]*$/)]);
  expect(await cluster.list('user-maps', 'ann:stays')).toEqual([]);
  expect(await run(valid, DECLARED)).toEqual([0, expect.stringContaining('1 imported')]);
  expect(await cluster.list('user-maps', 'ann:stays')).toEqual(['a=\u0001{"from":1,"to":2,"room":"B7"}']);
});

it.each([
  ['--list stays --declaration absent.js', 1, 'absent.js cannot be loaded'],
  ['--list stays --declaration libs/data-tools/import/index.ts', 1, 'does not export the list stays'],
  ['--declaration lists.js', 2, '--declaration needs --list'],
])('%s fails', async (flags, code, cause) => expect(await run('', flags)).toEqual([code, expect.stringContaining(cause)]));

it.each([
  // The order of day and month takes a second pass over the rows.
  ['user,film,date,deleted\nann,a,1/2/2024,t\nann,b,1/2/2024,f\nann,c,13/2/2024,f\n', '--once'],
  ['{"user":"bob","film":"a","deleted":true}\n{"user":"bob","film":"b"}\n', '--once'],
  ['user,item,from,to,room,deleted\nbob,a,,,,t\nbob,b,1,2,B7,f\n', `${DECLARED} --dry-run`],
])('the deleted row of %j is counted', async (text, flags) => {
  const [, output] = await run(text, `${flags} --deleted skip --json`);
  expect(output).toMatch(/"skippedRows": ?1\b[^]*skipped 1 row marked as deleted/);
});

it('concurrent imports wait if their first reads outlast the connect timeout', async () => {
  const users = ['u1', 'u2', 'u3'];
  // oxlint-disable-next-line typescript/unbound-method
  const { list } = ReplicatedListStore.prototype;
  const nowMs = systemClock.monotonicMs.bind(systemClock);
  const failures = new Map<ReplicatedListStore, number>();
  let lagMs = 0;
  vi.spyOn(systemClock, 'monotonicMs').mockImplementation(() => nowMs() + lagMs);
  vi.spyOn(ReplicatedListStore.prototype, 'list').mockImplementation(function (this: ReplicatedListStore, request, context) {
    if (lagMs > 0 || context.principal.name !== 'first-reads') return list.call(this, request, context);
    // When each command has connected and tried a few times, 20 seconds have passed.
    if (this.ring.ring !== null) failures.set(this, (failures.get(this) ?? 0) + 1);
    if (failures.size === users.length && Math.min(...failures.values()) === 32) lagMs = 20_000;
    return throwError(() => new TriptychError('STORE_READ_TIMEOUT', 'the machine is busy'));
  });
  const results = await Promise.all(users.map((user) => run(`user,film\n${user},alien\n`, '--once')));
  expect(results).toEqual(users.map(() => [0, expect.stringContaining('1 imported')]));
  expect(lagMs).toBe(20_000);
});
