/** Runs the commands of docs/operate/deploy.md and of the pages that it links to on hosts, and no others, to prove the guide. */
import { readFileSync } from 'node:fs';
import { expect } from 'vitest';
import type { Host, Result, RunningCommand } from './hosts/host.js';

/** The reader's own values, by the example value that they replace. Flags cannot be replaced. */
export type Values = Readonly<Record<string, string>>;

const GUIDE = readFileSync('docs/operate/deploy.md', 'utf8');

const commandsIn = (page: string): string[] =>
  [...readFileSync(`docs/operate/${page}.md`, 'utf8').matchAll(/^ *```sh\n([^]*?)^ *```/gm)]
    .flatMap(([, block]) => block!.replaceAll(/\\\n */g, '').split('\n'))
    .map((line) => line.replace(/ +#.*/, '').trim());

/** Returns the shell scripts in a section of the guide. */
export const scriptsUnder = (heading: string): string[] =>
  [
    ...GUIDE.split(`# ${heading}\n`)[1]!
      .split('\n#')[0]!
      .matchAll(/```sh\n([^]*?)```/g),
  ].map(([, script]) => script!);

/** The guide's table of steps. */
export const STEPS = new Map(
  [...GUIDE.matchAll(/^\| \[(.+?)\]\(.+?\) \| (\d+) \| (.+) \|$/gm)].map(([, task, count, names]) => [
    task!,
    { count: Number(count), names: names!.replaceAll('`', '').split(', ') },
  ]),
);

export class DeploymentGuide {
  /** The tasks of the table that were completed with exactly their steps. */
  readonly completed = new Set<string>();
  readonly #commands: readonly string[];
  #names: string[] = [];

  /**
   * @param valuesOf returns the values that apply to all commands on a host
   * @param pages further pages of docs/operate whose commands are allowed, without `.md`
   */
  constructor(
    private readonly valuesOf: (host: Host) => Values,
    pages: readonly string[] = [],
  ) {
    this.#commands = ['deploy', ...pages].flatMap(commandsIn);
  }

  /** Runs a task, and checks that its commands are those in the table. */
  async task<T>(title: string, steps: () => Promise<T>): Promise<T> {
    this.#names = [];
    const result = await steps();
    expect({ count: this.#names.length, names: this.#names }, title).toEqual(STEPS.get(title));
    this.completed.add(title);
    return result;
  }

  /** @param command a line of one of the guide's code blocks */
  start(host: Host, command: string, values: Values = {}): RunningCommand {
    expect(this.#commands, 'the commands of the guide').toContain(command);
    const name = /^triptych ((?:members|context|backup|catalog) [a-z]+|[a-z-]+)/.exec(command)![1]!;
    this.#names.push(name);
    const all = { ...this.valuesOf(host), ...values };
    const args = command.slice(`triptych ${name}`.length).split(' ').slice(1);
    return host.start('triptych', ...name.split(' '), ...args.map((arg) => (arg.startsWith('--') ? arg : (all[arg] ?? arg))));
  }

  /** Runs a command, and checks its exit code. */
  async run(host: Host, command: string, values: Values = {}, code = 0): Promise<Result> {
    const result = await this.start(host, command, values).ended;
    expect(result.code, `the exit code of \`${command}\` on ${host.name}, which printed:\n${result.output}\n`).toBe(code);
    return result;
  }
}
