/**
 * Runs an operator's command without a shell. The command gets its own session, so Ctrl-C does not interrupt an undo, a password
 * prompt fails instead of waiting, and a timeout also terminates the command's child processes.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import type { Socket } from 'node:net';
import { stripVTControlCharacters } from 'node:util';
import { sleep, waitUntil } from '@app/runtime';
import { shellQuoted } from '@app/terminal';
import type { Command } from '../script/drill-script.js';
import { sendSignal } from './send-signal.js';

export interface CommandOptions {
  readonly timeoutMs: number;
  /** Stops the command. */
  readonly signal?: AbortSignal;
  /** Whether to terminate any remaining child processes if the command fails. */
  readonly stopsChildrenOnFailure?: boolean;
  /** Receives the id of the command's process group. The returned function is called when the command has ended. */
  readonly onStart?: ((pid: number) => () => void) | undefined;
}

export interface CommandFailure {
  /** Names only the program, such as "ssh exited with code 255". */
  readonly reason: string;
  /** The last lines of the output with secrets masked, each indented after a line break. Empty if there was no output. */
  readonly output: string;
  /** Present if the command exited by itself. */
  readonly code?: number;
}

const KEPT_CHARACTERS = 64 * 1_024;
const SHOWN_CHARACTERS = 4_000;
const SHOWN_LINES = 20;
const TERMINATE_WITHIN_MS = 2_000;
/** A background process of the command may keep the output open forever. */
const DRAIN_WITHIN_MS = 500;
const POLL_MS = 20;
const SECRET_NAME = /SECRET|TOKEN|PASSW|CREDENTIAL|_KEY/i;
/** Shorter values are not masked, because they are usually flags such as `on`. */
const SECRET_LENGTH_MIN = 8;

export const valueOf = (argument: Command[number]): string =>
  typeof argument === 'string' ? argument : (process.env[argument.env] ?? '');

/** Returns the command as the operator would type it. Variables are not expanded. */
export const commandLineOf = (command: Command): string =>
  command.map((argument) => (typeof argument === 'string' ? shellQuoted(argument) : `"$${argument.env}"`)).join(' ');

/** Runs a command until it exits. Returns the failure, or null if the command succeeded. */
export async function runCommand(
  command: Command,
  { timeoutMs, signal, stopsChildrenOnFailure, onStart }: CommandOptions,
): Promise<CommandFailure | null> {
  const name = commandLineOf(command.slice(0, 1));
  const [program, ...args] = command.map(valueOf);
  let output = '';
  const failure = (reason: string): CommandFailure => ({ reason: `${name} ${reason}`, output: shown(output, command) });
  try {
    const child = spawn(program!, args, { detached: true, stdio: ['ignore', 'pipe', 'pipe'] });
    if (child.pid === undefined) throw (await once(child, 'error'))[0];
    const { pid, stdout, stderr } = child;
    const onEnd = onStart?.(pid);
    for (const stream of [stdout, stderr]) {
      stream.setEncoding('utf8').on('data', (text: string) => (output = (output + text).slice(-KEPT_CHARACTERS)));
      (stream as Socket).unref();
    }
    const closed = once(child, 'close');
    let stopping: Promise<void> | undefined;
    const stop = (): void => void (stopping ??= stopCommand(pid));
    const timer = setTimeout(stop, timeoutMs);
    signal?.addEventListener('abort', stop);
    const [code, killedBy] = (await once(child, 'exit')) as [number | null, string | null];
    clearTimeout(timer);
    signal?.removeEventListener('abort', stop);
    await stopping;
    if (code !== 0 && stopsChildrenOnFailure && stopping === undefined) await stopCommand(pid);
    onEnd?.();
    if (code === 0 && stopping === undefined) return null;
    await Promise.race([closed, sleep(DRAIN_WITHIN_MS)]);
    if (stopping !== undefined) return failure(signal?.aborted ? 'was stopped' : `did not finish within ${timeoutMs / 1_000} s`);
    return code === null ? failure(`was terminated by ${killedBy}`) : { ...failure(`exited with code ${code}`), code };
  } catch (error) {
    return failure(`could not be started (${(error as NodeJS.ErrnoException).code})`);
  }
}

/** Sends SIGTERM to a command's process group, followed by SIGKILL if the group does not exit in time. */
export async function stopCommand(pid: number): Promise<void> {
  sendSignal(-pid, 'SIGTERM');
  await waitUntil(() => !sendSignal(-pid, 0), { intervalMs: POLL_MS, timeoutMs: TERMINATE_WITHIN_MS, onTimeout: () => {} });
  sendSignal(-pid, 'SIGKILL');
}

function shown(output: string, command: Command): string {
  const secrets = [
    ...command.filter((argument) => typeof argument !== 'string').map(valueOf),
    ...Object.entries(process.env).flatMap(([name, value = '']) =>
      SECRET_NAME.test(name) && value.length >= SECRET_LENGTH_MIN ? value : [],
    ),
  ];
  const masked = secrets
    .filter(Boolean)
    .sort((a, b) => b.length - a.length)
    .reduce((text, secret) => text.replaceAll(secret, '***'), stripVTControlCharacters(output));
  const lines = masked
    .slice(-SHOWN_CHARACTERS)
    .split(/[\r\n]+/)
    .filter(Boolean);
  return lines
    .slice(-SHOWN_LINES)
    .map((line) => `\n    | ${line.replaceAll(/\p{Cc}/gu, ' ')}`)
    .join('');
}
