import { PassThrough } from 'node:stream';
import { afterEach, expect, it, vi } from 'vitest';
import * as options from '../options.js';
import { triptych } from '../testing/triptych.js';

const posted: unknown[] = [];
const cluster = {
  status: async () => ({
    replicationFactor: 3,
    credentials: [{ application: 'shop' }],
    processes: ['store', 'gateway'].map((role) => ({ name: role, role, state: 'running' })),
  }),
  async admin(_: unknown, { path, body }: { path: string; body?: unknown }) {
    if (body !== undefined) posted.push(body);
    return {
      state: { settingsVersion: 1 },
      regions: { epoch: 1, contacts: [], links: [] },
      settings: { version: 1, changed: [] },
    }[path];
  },
};
afterEach(() => void vi.restoreAllMocks());

/** @param typed the operator's input, or null without a terminal */
async function change(typed: string | null, ...args: string[]) {
  const input = Object.assign(new PassThrough().end(`${typed}\n`), { isTTY: typed !== null });
  vi.spyOn(options, 'connect').mockResolvedValue(cluster as never);
  vi.spyOn(process, 'stdin', 'get').mockReturnValue(input as never);
  vi.spyOn(process.stderr, 'write').mockReturnValue(true);
  const { code, errors } = await triptych(['settings', ...args]);
  return { code, errors, isChanged: posted.splice(0).length > 0 };
}

it.each([
  'write-level=ALL',
  'read-level.ratings=all',
  'write-level=one',
  'drained=on',
  'request-timeout=100ms',
  'purge-within=10s',
  'address-limit=100',
])('%s needs a confirmation at a terminal, and a script gets a warning', async (setting) => {
  expect(await change('no', setting)).toMatchObject({ code: 1, isChanged: false });
  expect(await change('yes', setting)).toMatchObject({ code: 0, isChanged: true });
  expect(await change('no', setting, '--yes')).toEqual({ code: 0, errors: [], isChanged: true });
  expect(await change(null, setting)).toEqual({
    code: 0,
    errors: [expect.stringMatching(/^Target: /), expect.stringContaining(`with ${setting}, `)],
    isChanged: true,
  });
});

it.each(['write-level=all, quorum', 'read-level=one', 'drained=off', 'address-limit=none', '--unset=write-level'])(
  '%s needs no confirmation',
  async (argument) => expect(await change('no', argument)).toEqual({ code: 0, errors: [], isChanged: true }),
);

it('warns of a limit for an application that does not exist', async () => {
  expect((await change(null, 'application.shop.rate=5')).errors).toEqual([]);
  expect((await change(null, 'application.shopp.rate=5')).errors).toEqual([expect.stringContaining('named shopp')]);
});
