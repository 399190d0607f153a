import { execFileSync } from 'node:child_process';
import { plainOutput } from '@app/terminal';
import { describe, expect, it } from 'vitest';
import { visibleCommands } from './command-tree.js';
import { programOf } from './program.js';
import { triptych } from './testing/triptych.js';

const program = programOf({ environment: {}, output: plainOutput(() => {}), build: 'dist', exitCode: 0 });
const commands = visibleCommands(program);
const argsOf = (name: string) => name.split(' ').slice(1);

describe.each(commands)('$name', ({ name, command }) => {
  it.each(['-h', '--help'])('prints its help for %s', async (flag) => {
    const { code, lines, errors } = await triptych([...argsOf(name), flag]);
    expect({ code, errors }).toEqual({ code: 0, errors: [] });
    expect(lines[0]).toMatch(new RegExp(`^Usage: ${name}\\b`));
  });

  it('describes itself, its arguments and its options', () => {
    expect(command.description() || command.summary()).not.toBe('');
    const described = [...command.registeredArguments, ...command.createHelp().visibleOptions(command)];
    expect(described.filter(({ description }) => description === '')).toEqual([]);
  });
});

it.each([
  ['stats', "unknown command 'stats'", 'status'],
  ['members remvoe a1', "unknown command 'remvoe'", 'remove'],
  ['status --jsno', "unknown option '--jsno'", '--json'],
  ['members --jsno', "unknown option '--jsno'", '--json'],
  ['backup --too x', "unknown option '--too'", '--to'],
  ['help stats', "unknown command 'stats'", 'status'],
  ['migrate chek', "unknown command 'chek'", 'check'],
  ['start --zone 3', "unknown option '--zone'", '--zones'],
])('names the mistake in `triptych %s`, suggests a correction, and exits with 2', async (line, mistake, suggestion) => {
  const { code, lines, errors } = await triptych(line.split(' '));
  expect({ code, lines }).toEqual({ code: 2, lines: [] });
  expect(errors.join('\n')).toContain(`triptych: ${mistake}`);
  expect(errors.join('\n')).toMatch(new RegExp(`Did you mean .*${suggestion}`));
});

it('exits with 2 if a required option is missing', async () => {
  expect(await triptych(['backup'])).toEqual({ code: 2, lines: [], errors: ['triptych: --to <dir> is required'] });
});

it('shows the help of a subcommand for `help members add`', async () => {
  expect((await triptych(['help', 'members', 'add'])).lines[0]).toMatch(/^Usage: triptych members add /);
});

it.each(['status', 'members'])('exits with 1 if the valid command `%s` fails', async (name) => {
  const { code, errors } = await triptych([name, '--data', 'no-such-directory']);
  expect([code, errors]).toEqual([1, [expect.stringMatching(/^triptych: no cluster is running in /)]]);
});

it('`token` addresses the local cluster even if the variables name a production deployment', async () => {
  const { errors } = await triptych(['token', 'ann'], { TRIPTYCH_SEEDS: '127.0.0.1:1', TRIPTYCH_DATA: 'no-such-directory' });
  expect(errors).toEqual([expect.stringMatching(/^triptych: no cluster is running in \S*no-such-directory/)]);
});

it.each([
  ['sta', 'start status'],
  ['members re', 'remove replace'],
  ['status --j', '--json'],
  ['members add a --d', '--data'],
  ['tls r', 'required'],
  ['import ', ''],
])('bash completes `triptych %s`', async (typed, expected) => {
  const script = (await triptych(['completion', 'bash'])).lines.join('\n');
  const complete = `${script}\nCOMP_WORDS=(triptych "$@"); COMP_CWORD=$#; _triptych; echo "\${COMPREPLY[*]}"`;
  expect(execFileSync('bash', ['-c', complete, 'bash', ...typed.split(' ')], { encoding: 'utf8' }).trim()).toBe(expected);
});
