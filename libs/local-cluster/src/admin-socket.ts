/** The server side of the supervisor protocol, which libs/cluster/cluster-admin defines. */
import { once } from 'node:events';
import { chmodSync, rmSync } from 'node:fs';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import {
  ACTIONS,
  type AdminConnection,
  reasonCodeOf,
  socketPathOf,
  type StreamedLine,
  type SupervisorApi,
  type TokenRequest,
} from '@app/cluster-admin';
import { CommandError, type Output, streamOutput } from '@app/terminal';
import { systemClock } from '@app/time';

const BODY_LIMIT_BYTES = 4096;

type Operation = (body: never, output: Output, signal: AbortSignal) => Promise<void>;

/**
 * Resolves when the server listens, and returns a function that closes it.
 * @throws CommandError if the path is too long for a socket
 */
export async function serveAdmin(socket: string, cluster: AdminConnection, supervisor: SupervisorApi): Promise<() => void> {
  const operations: Readonly<Record<string, Operation>> = {
    'POST /members': (body, output) => supervisor.changeMembers(body, output),
    'POST /upgrade': (body, output, signal) => supervisor.upgrade(body, output, signal),
    'POST /tls': (body, output, signal) => supervisor.changeTls(body, output, signal),
  };
  const respond = async (route: string, request: IncomingMessage): Promise<unknown> => {
    if (route === 'GET /status') return cluster.status();
    if (route === 'POST /token') return { token: await supervisor.tokenFor(await bodyOf<TokenRequest>(request)) };
    const action = ACTIONS.find((candidate) => route === `POST /${candidate}`);
    if (action === undefined) throw new CommandError('unknown request', { cause: { reasonCode: 'unknown-supervisor-call' } });
    return supervisor.act(action, (await bodyOf<{ target: string }>(request)).target);
  };
  const server = createServer((request, response) => {
    const route = `${request.method} ${request.url}`;
    const operation = operations[route];
    if (operation !== undefined) return void stream(operation, request, response);
    respond(route, request).then(
      (body) => response.end(JSON.stringify(body)),
      (error: Error) =>
        response
          .writeHead(error instanceof CommandError ? 409 : 500)
          .end(JSON.stringify({ error: error.message, reasonCode: reasonCodeOf(error) })),
    );
  });
  // The caller holds the directory's lock, so an existing socket belongs to a supervisor that was killed.
  rmSync(socket, { force: true });
  await once(server.listen(socketPathOf(socket)), 'listening');
  chmodSync(socket, 0o600);
  return () => server.close().closeAllConnections();
}

/** Runs a long operation, and streams its output. */
async function stream(operation: Operation, request: IncomingMessage, response: ServerResponse): Promise<void> {
  const disconnected = new AbortController();
  response.once('close', () => disconnected.abort());
  const send = (line: StreamedLine): void => void response.write(`${JSON.stringify(line)}\n`);
  const text = { write: (line: string) => send({ say: line.trimEnd() }) };
  const progress: Output['progress'] = (task) => {
    send({ task });
    return { update: (state) => send({ state }), end: () => send({ task: null }) };
  };
  const output = { ...streamOutput(text, text, systemClock), progress };
  try {
    await operation(await bodyOf<never>(request), output, disconnected.signal);
    send({ end: null });
  } catch (error) {
    send({ end: (error as Error).message, reasonCode: reasonCodeOf(error as Error) });
  }
  response.end();
}

async function bodyOf<T>(request: IncomingMessage): Promise<T> {
  let text = '';
  for await (const chunk of request.setEncoding('utf8')) {
    text += chunk as string;
    if (text.length > BODY_LIMIT_BYTES) throw new CommandError('the request is too long');
  }
  return JSON.parse(text) as T;
}
