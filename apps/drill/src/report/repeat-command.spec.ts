import { execFileSync, spawn } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterAll, expect, it, onTestFinished } from 'vitest';
import { DEFAULT_OPTIONS, type DrillOptions } from '../drill-options.js';
import { repeatOf, repeatText } from './repeat-command.js';

const directory = mkdtempSync(path.join(tmpdir(), 'triptych-repeat-'));
afterAll(() => rmSync(directory, { recursive: true }));
const repeat = (options: Partial<DrillOptions>) => repeatOf({ ...DEFAULT_OPTIONS, drills: [], rate: 170, ...options });
function saved(name: string, content: string | Buffer): string {
  writeFileSync(path.join(directory, name), content);
  return path.join(directory, name);
}
const scriptWith = (fault: object, about = ''): string =>
  JSON.stringify({ name: 'mine', about, durationS: 9, steps: [{ atS: 5, forS: 1, fault }] }, null, 1);

it.each<[Partial<DrillOptions>, string]>([
  [{}, '--seed 1 --rate 170'],
  [{ drills: ['zone-kill'], seed: 7, generators: 4, duration: 5 }, 'zone-kill --seed 7 --generators 4 --rate 170 --duration 5'],
  [{ all: true, nodesPerZone: 1 }, '--nodes-per-zone 1 --seed 1 --rate 170 --all'],
  [
    { data: path.resolve('my cluster'), target: ['http://a', 'http://b'] },
    "--seed 1 --rate 170 --data 'my cluster' --target http://a,http://b",
  ],
  [{ push: 'https://ann:secret@push.example/in?key=secret' }, '--seed 1 --rate 170 --push https://push.example/in'],
  [{ junit: path.resolve('out.xml'), summary: '/runner/step-1' }, '--seed 1 --rate 170 --junit out.xml'],
  [{ mix: { list: 1, add: 2, remove: 0, move: 0, home: 0 } }, '--mix list=1,add=2,remove=0,move=0,home=0 --seed 1 --rate 170'],
])('repeats a run with %o', (options, args) => expect(repeat(options)).toEqual({ command: `npx triptych drill ${args}` }));

it('gives a shell the same script, goals and arguments', () => {
  const awkward = `it's "$HOME" \`id\` \\ é`;
  const script = scriptWith({ kind: 'kill', target: 'b1' }, `${awkward}\nEND`);
  const goals = '{"goals":\n[]}';
  const files = { script: [saved('a.json', script)], slo: saved('b.json', Buffer.from(`\ufeff${goals}\r\n`, 'utf16le')) };
  const text = `npx() { printf '%s\\n' "$@"; }\n${repeatText(repeat({ ...files, data: awkward }))}`;
  const args = execFileSync('sh', ['-c', text], { cwd: directory, encoding: 'utf8' }).split('\n');
  const valueOf = (flag: string): string => args[args.indexOf(flag) + 1]!;
  const contentOf = (flag: string): string => readFileSync(path.join(directory, valueOf(flag)), 'utf8').trim();
  expect([valueOf('--data'), contentOf('--script'), contentOf('--slo')]).toEqual([awkward, script, goals]);
});

it('names a script with commands instead of copying it', () => {
  const script = saved('exec.json', scriptWith({ kind: 'exec', run: ['cut', '--token', 'secret'], undo: ['true'] }));
  const text = repeatText(repeat({ script: [script] }));
  expect(text).toContain(script);
  expect(text).not.toContain('secret');
});

it('repeats each of several scripts, and asks for the alarms, which may contain secrets', () => {
  const script = ['one.json', 'two.json'].map((name) => saved(name, scriptWith({ kind: 'kill', target: 'b1' })));
  expect(repeat({ script, alarm: ['https://ann:secret@alerts.example'] }).command).toMatch(
    /--script repeat-script\.json --script repeat-script-2\.json --alarm "\$\{ALARM_1:\?\}"$/,
  );
});

it('copies a script that arrived through a pipe', () => {
  const [pipe, script] = [path.join(directory, 'pipe'), scriptWith({ kind: 'kill', target: 'b1' })];
  execFileSync('mkfifo', [pipe]);
  // Only the first reader gets the script.
  const writer = spawn('sh', ['-c', 'printf %s "$1" > "$0"; while :; do : > "$0"; done', pipe, script]);
  onTestFinished(() => void writer.kill());
  expect(repeat({ script: [pipe] }).files).toEqual({ 'repeat-script.json': script });
});
