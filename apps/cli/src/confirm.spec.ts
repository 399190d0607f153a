import { mkdirSync, mkdtempSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { PassThrough } from 'node:stream';
import { beforeEach, expect, it, onTestFinished, vi } from 'vitest';
import { newCredential } from '@app/certificates';
import { Contexts } from '@app/cluster-admin';
import { plainOutput } from '@app/terminal';
import { confirm } from './confirm.js';
import { triptych } from './testing/triptych.js';

let root: string;
let environment: { TRIPTYCH_CONFIG_DIR: string };

/** The contexts have no nodes, so a command that passes its confirmation fails without sending anything. */
beforeEach(() => {
  root = realpathSync(mkdtempSync(path.join(tmpdir(), 'triptych-confirm-')));
  environment = { TRIPTYCH_CONFIG_DIR: path.join(root, 'config') };
  const contexts = new Contexts(environment);
  for (const name of ['staging', 'production']) {
    contexts.writeCredential(name, newCredential(Date.now()));
    contexts.write(name, { clusterId: `films-${name}`, operator: 'ann', nodes: [] });
    contexts.use(name);
  }
  const cwd = vi.spyOn(process, 'cwd').mockReturnValue(path.join(root, 'src/lists'));
  return () => {
    cwd.mockRestore();
    rmSync(root, { recursive: true });
  };
});

const TARGET = 'Target: the cluster films-production (context production)';
const run = (command: string) => triptych(command.split(' '), environment);

it('stops if a local cluster in a parent directory or the current context could be meant', async () => {
  mkdirSync(path.join(root, '.triptych'));
  writeFileSync(path.join(root, '.triptych/cluster.json'), '{}');
  for (const command of ['users erase ann --yes', 'catalog samples --replace', 'status'])
    expect(await run(command)).toMatchObject({
      code: 2,
      errors: [expect.stringContaining(`add --data ${root}/.triptych or --context production`)],
    });
  expect((await run('users erase ann --context production')).errors[0]).toBe(TARGET);
  expect((await run(`users erase ann --data ${root}/.triptych`)).errors[0]).toBe(
    `Target: the local cluster in ${root}/.triptych`,
  );
});

it.each([
  // The command, and its exit codes in a script with the current context and with --context. 2 means that it did not start.
  ['users erase ann', 2, 2],
  ['lists drop photos', 2, 2],
  ['catalog remove --all', 2, 2],
  ['catalog samples --replace', 2, 2],
  ['catalog remove heat-1995', 2, 1],
  ['catalog import films.csv --replace', 2, 1],
  ['restore --from /backup --user ann', 2, 1],
  ['restore --from /backup', 2, 2],
  ['restore --cancel', 2, 1],
  ['backup schedule --off', 2, 1],
  ['members remove b1', 1, 1],
  ['members replace b1', 1, 1],
  ['members cancel', 1, 1],
  ['region unlink staging', 1, 1],
  ['operators revoke bob', 1, 1],
  ['invite --application shop --revoke all', 1, 1],
  ['rotate token-secret --retire', 1, 1],
])('`%s` names its cluster and its effect first', async (command, byDefault, ifNamed) => {
  const codes = { '': byDefault, ' --context production': ifNamed, ' --yes': 1 };
  for (const [flags, expected] of Object.entries(codes)) {
    const { code, errors } = await run(command + flags);
    expect([code, ...errors.slice(0, 2)], flags).toEqual([expected, TARGET, expect.stringMatching(/^This command /)]);
  }
});

it('asks on a terminal after it has named the cluster, and applies the answer only to that cluster', async () => {
  onTestFinished(() => void vi.restoreAllMocks());
  vi.spyOn(process.stderr, 'write').mockReturnValue(true);
  const answering = (answer: string, meanwhile = (): void => {}): Promise<void> => {
    const terminal = Object.assign(new PassThrough(), { isTTY: true });
    vi.spyOn(process, 'stdin', 'get').mockReturnValue(terminal as never);
    const lines: string[] = [];
    const output = { ...plainOutput(() => {}), warn: (line: string) => void lines.push(line) };
    const confirmed = confirm({ environment, output }, {}, 'removes b1', 'always');
    expect(lines).toEqual([TARGET, 'This command removes b1.']);
    meanwhile();
    terminal.write(`${answer}\n`);
    return confirmed;
  };
  await answering('yes');
  await expect(answering('no')).rejects.toThrow('nothing was changed');
  await expect(answering('yes', () => new Contexts(environment).use('staging'))).rejects.toThrow('another cluster');
});
