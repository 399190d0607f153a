/** The client side of supervisor-protocol.ts. */
import { once } from 'node:events';
import { request, type IncomingMessage } from 'node:http';
import path from 'node:path';
import { CommandError, commandTo, type Output, type Progress } from '@app/terminal';
import type { ClusterRecord } from './cluster-file.js';
import { socketPathOf, type StreamedLine, type SupervisorApi } from './supervisor-protocol.js';

export function supervisorClient(socket: string): SupervisorApi & { status(): Promise<ClusterRecord> } {
  const call = async <T>(url: string, body?: object): Promise<T> => bodyOf<T>(await send(socket, url, body));
  const stream = (url: string) => async (command: object, output: Output) => follow(await send(socket, url, command), output);
  return {
    status: () => call('/status'),
    act: (action, target) => call(`/${action}`, { target }),
    tokenFor: async (body) => (await call<{ token: string }>('/token', body)).token,
    changeMembers: stream('/members'),
    upgrade: stream('/upgrade'),
    changeTls: stream('/tls'),
  };
}

async function send(socket: string, url: string, body?: object): Promise<IncomingMessage> {
  // A supervisor of 0.4.0 reports progress only with this header.
  const headers = { 'triptych-progress': 'on' };
  const outgoing = request({ socketPath: socketPathOf(socket), method: body ? 'POST' : 'GET', path: url, headers, agent: false });
  // If the connection breaks later, reading the response reports it.
  outgoing.on('error', () => {});
  outgoing.end(body && JSON.stringify(body));
  const [response] = (await once(outgoing, 'response').catch((error: NodeJS.ErrnoException) => {
    if (error.code === 'ECONNRESET' || error.code === 'EPIPE') throw supervisorGone();
    if (error.code !== 'ENOENT' && error.code !== 'ECONNREFUSED') throw error;
    const remedy = `start one with ${commandTo('start')}, or choose another directory with --data`;
    throw new CommandError(`no cluster is running in ${path.dirname(socket)}: ${remedy}`);
  })) as [IncomingMessage];
  return response.setEncoding('utf8');
}

async function bodyOf<T>(response: IncomingMessage): Promise<T> {
  let text = '';
  for await (const chunk of chunksOf(response)) text += chunk;
  const body = JSON.parse(text) as T & { error: string; reasonCode?: string };
  if (response.statusCode === 200) return body;
  throw failure(body.error, body.reasonCode);
}

/** Relays the messages and progress of a long operation to `output` until the operation ends. */
async function follow(response: IncomingMessage, output: Output): Promise<void> {
  if (response.statusCode !== 200) return bodyOf(response);
  let progress: Progress | null = null;
  let partial = '';
  try {
    for await (const chunk of chunksOf(response)) {
      const texts = (partial + chunk).split('\n');
      partial = texts.pop()!;
      for (const line of texts.map((text) => JSON.parse(text) as StreamedLine)) {
        if ('say' in line) output.print(line.say);
        else if ('state' in line) progress?.update(line.state);
        else if ('task' in line) {
          progress?.end();
          progress = line.task && output.progress(line.task);
        } else if (line.end === null) return;
        else throw failure(line.end, line.reasonCode);
      }
    }
  } finally {
    progress?.end();
  }
  throw supervisorGone();
}

async function* chunksOf(response: IncomingMessage): AsyncGenerator<string> {
  try {
    yield* response;
  } catch {
    throw supervisorGone();
  }
}

const failure = (message: string, reasonCode: string | undefined): CommandError =>
  new CommandError(message, reasonCode === undefined ? {} : { cause: { reasonCode } });

function supervisorGone(): CommandError {
  const remedy = `start the cluster again, then check ${commandTo('status')} and ${commandTo('members', 'history')}`;
  return new CommandError(`the supervisor exited before it responded: ${remedy}`);
}
