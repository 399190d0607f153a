/** The steps of deploy/Containerfile in an empty Debian, and then its programs as a container runs them. */
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { lacks } from '../support/capability.js';
import { DebianRoot } from '../support/debian-root.js';
import { packedTarball } from '../support/installed-package.js';

const steps = readFileSync('deploy/Containerfile', 'utf8')
  .split('\n')
  .filter((line) => line !== '' && !line.startsWith('#'))
  .map((line) => /^([A-Z]+) (.*)$/.exec(line)!.slice(1) as [string, string]);
const argumentsOf = (name: string): string => steps.find(([step]) => step === name)![1];
const suite = /^docker\.io\/library\/node:\d+-([a-z]+)-slim$/.exec(argumentsOf('FROM'))![1]!;

let root: DebianRoot | null = null;
beforeAll(async () => {
  root = await DebianRoot.make(suite).catch((error: Error) => {
    lacks('debian', `an empty one cannot be made: ${error.message.slice(0, 500)}`);
    return null;
  });
  await root?.addNode();
});
afterAll(() => root?.remove());

it('the image is built by its steps, and runs without a network and without root', async ({ skip }) => {
  if (root === null) return skip();
  const tarball = await packedTarball();
  // How this machine reaches the registry of npm.
  const network: Record<string, string> = {
    npm_config_registry: execFileSync('npm', ['config', 'get', 'registry'], { encoding: 'utf8' }).trim(),
  };
  const authorities = process.env['NODE_EXTRA_CA_CERTS'];
  if (authorities !== undefined) {
    root.copy(authorities, '/etc/extra-authorities.pem');
    network['NODE_EXTRA_CA_CERTS'] = '/etc/extra-authorities.pem';
  }
  const image = { environment: {} as Record<string, string>, directory: '/', user: '0:0' };
  for (const [step, words] of steps) {
    if (step === 'RUN') await root.run(words, { ...image, environment: { ...network, ...image.environment } });
    else if (step === 'WORKDIR') await root.run(`mkdir -p ${(image.directory = words)}`);
    else if (step === 'USER') image.user = words;
    else if (step === 'ENV') {
      const [name, value] = words.split('=') as [string, string];
      image.environment[name] = value;
    } else if (step === 'COPY') {
      const [from, to] = words.split(' ') as [string, string];
      expect(path.matchesGlob(path.basename(tarball), from)).toBe(true);
      root.copy(tarball, path.join(image.directory, to));
    } else expect(['FROM', 'ENTRYPOINT', 'CMD']).toContain(step);
  }
  const [program] = JSON.parse(argumentsOf('ENTRYPOINT')) as [string];
  const start = (words: string): Promise<string> => root!.run(`${program} ${words}`, { ...image, isOffline: true });
  expect(await start((JSON.parse(argumentsOf('CMD')) as string[]).join(' '))).toContain('triptych COMMAND');
  expect(await start('store --help')).toContain('Runs one store node');
  expect(await start('serve --help')).toContain('--advertise');
  expect(await start('gateway || true')).toContain('TRIPTYCH_NODE_ID is not set');
}, 600_000);
