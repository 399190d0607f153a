import { describe, expect, it } from 'vitest';
import { readAlarms, requireQuiet, watchAlarms } from './alarms.js';
import { linesOf } from './report/report-table.js';
import { fakeGateway } from './testing/fake-gateway.js';
import { madeUpReport } from './testing/made-up-run.js';

const ports = { warn: () => {}, signal: new AbortController().signal };
const causeOf = async (alarm: string) => (await readAlarms([alarm], ports))?.cause ?? 'quiet';

describe('an alarm', { timeout: 60_000 }, () => {
  it.each<[status: number, body: object, expected: string]>([
    [200, { status: 'ok' }, 'quiet'],
    [200, [], 'quiet'],
    [200, { data: { result: [] } }, 'quiet'],
    [200, { data: { alerts: [{ state: 'pending' }] } }, 'quiet'],
    [200, [{ labels: {} }], 'alarm'],
    [200, { data: { result: [{}] } }, 'alarm'],
    [200, { data: { alerts: [{ state: 'firing' }] } }, 'alarm'],
    [503, {}, 'alarm'],
    [302, {}, 'unreadable-alarm'],
    [401, {}, 'unreadable-alarm'],
    [404, {}, 'unreadable-alarm'],
  ])('whose URL responds with %i %j is %s', async (status, body, expected) =>
    expect(await causeOf(await fakeGateway(() => ({ status, body })))).toBe(expected),
  );

  it.each([
    ['true', 'quiet'],
    ['echo page | grep -qv page', 'alarm'],
    ['no-such-program', 'unreadable-alarm'],
    ['kill -KILL $$', 'unreadable-alarm'],
  ])('whose command is %s is %s', async (command, expected) => expect(await causeOf(command)).toBe(expected));

  it('survives one failed reading, and logs in with the user of its URL', async () => {
    const logins: unknown[] = [];
    const url = await fakeGateway(({ headers }) => ({ status: logins.push(headers.authorization) === 1 ? 429 : 200 }));
    expect(await causeOf(url.replace('//', '//ann:p%40ss@'))).toBe('quiet');
    expect(logins).toEqual(Array(2).fill(`Basic ${btoa('ann:p@ss')}`));
  });

  it('that is firing prevents the first fault, and its message has no secrets', async () => {
    const url = await fakeGateway(() => ({ status: 500 }));
    await expect(requireQuiet(['true', `${url}/secret?key=secret`], ports)).rejects.toThrow(
      /^the drill will not inject a fault, because alarm 2 \(127\.0\.0\.1:\d+\) is firing: it responded with 500$/,
    );
  });

  it('is read until it fires', async () => {
    let readings = 0;
    const url = await fakeGateway(() => ({ status: readings++ === 0 ? 200 : 503 }));
    expect(await watchAlarms([url], ports)).toMatchObject({ cause: 'alarm' });
  });

  it.each([
    ['alarm', 'failed', 'bad'],
    ['unreadable-alarm', 'not measured', 'not measured'],
  ] as const)('that stops a drill as %s makes it %s', (stopCause, outcome, service) => {
    const report = madeUpReport({ more: { stopReason: 'of it', stopCause } });
    expect(report.outcome).toBe(outcome);
    expect(linesOf(report)).toContain(`service: ${service}: the drill was stopped, because of it`);
  });
});
