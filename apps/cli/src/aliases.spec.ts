import { readFileSync } from 'node:fs';
import { plainOutput } from '@app/terminal';
import { expect, it } from 'vitest';
import { environmentFor, withoutAliases } from './aliases.js';
import { programOf } from './program.js';

/** Parses a command line without running it. */
async function parse(line: string) {
  const program = programOf({ environment: {}, output: plainOutput(() => {}), build: 'dist', exitCode: 0 });
  const parsed = new Error();
  let result = { name: '', args: [] as unknown[], options: {} };
  program.hook('preAction', (_, command) => {
    const names = [command.parent === program ? '' : command.parent!.name(), command.name()];
    result = { name: names.join(' ').trim(), args: command.processedArgs, options: command.optsWithGlobals() };
    throw parsed;
  });
  await expect(program.parseAsync(withoutAliases(line.split(' ')), { from: 'user' })).rejects.toBe(parsed);
  return result;
}

/** Every command and flag of release 0.1.0, with the command that it selects today. */
const released = readFileSync('test/compatibility/releases/8aafa1c/commands.txt', 'utf8').trim().split('\n');

it.each(released.map((line) => line.split(' => ')))('accepts `triptych %s` as %s', async (line, name) => {
  expect((await parse(line!)).name.replace(/^drill run$/, 'drill')).toBe(name);
});

it.each([
  ['cluster upgrade zone-a --back', 'upgrade zone-a --rollback'],
  ['cluster --data kill weight a1 2 --gone b1', 'members weight a1 2 --gone b1 --data kill'],
  ['backup --to b --key=k --rate 4', 'backup --to b --key-file k --mb-per-second 4'],
  ['migrate --rate 5 from redis://h --key f:{user}', 'import redis://h --key-pattern f:{user} --lists-per-second 5'],
  ['migrate check --mend', 'migrate check --repair'],
])('reads `%s` as `%s`', async (old, current) => {
  expect(await parse(old)).toEqual(await parse(current));
});

it('`cluster` and `token` address the local cluster even if the variables name a production deployment', () => {
  const environment = { TRIPTYCH_SEEDS: 'a:1', TRIPTYCH_DATA: 'd' };
  expect(environmentFor(['cluster', 'backup'], environment)).toEqual({ TRIPTYCH_DATA: 'd' });
  expect(environmentFor(['token', 'ann'], environment)).toEqual({ TRIPTYCH_DATA: 'd' });
  expect(environmentFor(['backup'], environment)).toEqual(environment);
});
