/**
 * How the command line reaches a running supervisor: HTTP over a Unix socket in the data directory. The system lets only the owner open it;
 * a loopback port would be open to every user and web page, and need a token.
 */
import { chmodSync, rmSync } from 'node:fs';
import { createServer, request, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import { once } from 'node:events';
import path from 'node:path';
import { CommandError, commandTo } from '@app/terminal';
import type { TlsMode } from '@app/environment';
import type { ClusterRecord } from './cluster-file.js';
import type { MembersState } from './member-admin.js';
import type { MemberCommand } from './member-commands.js';
import type { Features } from './process-health.js';
import type { TokenRequest } from './token-request.js';
import type { UpgradeCommand } from './upgrade.js';

export const ACTIONS = ['kill', 'stop', 'start', 'pause', 'resume'] as const;
export type Action = (typeof ACTIONS)[number];

export interface ActionOutcome {
  readonly name: string;
  /** Whether the process is now in the requested state, even if it already was. */
  readonly done: boolean;
  /** For display: 'killed', 'was not running', ... */
  readonly text: string;
}

export interface TlsCommand {
  readonly mode: TlsMode;
}

export interface AdminTarget {
  status(): ClusterRecord;
  members(): Promise<MembersState>;
  /** @param say receives each line of progress */
  changeMembers(command: MemberCommand, say: (line: string) => void): Promise<void>;
  /** Of the store nodes. @throws CommandError if none answers */
  features(): Promise<Features>;
  /** @param left aborted when nobody waits for the end any more */
  upgrade(command: UpgradeCommand, say: (line: string) => void, left: AbortSignal): Promise<void>;
  changeTls(command: TlsCommand, say: (line: string) => void, left: AbortSignal): Promise<void>;
  act(action: Action, target: string): Promise<readonly ActionOutcome[]>;
  /** @throws CommandError without access control */
  tokenFor(request: TokenRequest): Promise<string>;
}

/** The limit of macOS, which is lower than that of Linux, without the terminating zero byte. */
const SOCKET_PATH_LIMIT_BYTES = 103;
const BODY_LIMIT_BYTES = 4096;
/** What a supervisor says of a request that it does not know. Older ones say exactly this. */
const UNKNOWN_REQUEST = 'unknown request';

/** @throws CommandError if the path is too long for a socket */
export async function serveAdmin(socket: string, target: AdminTarget): Promise<Server> {
  const server = createServer((incoming, outgoing) => {
    if (incoming.method === 'POST' && incoming.url === '/members') {
      return void stream<MemberCommand>(incoming, outgoing, (command, say) => target.changeMembers(command, say));
    }
    const left = new AbortController();
    outgoing.once('close', () => left.abort());
    if (incoming.method === 'POST' && incoming.url === '/upgrade') {
      return void stream<UpgradeCommand>(incoming, outgoing, (command, say) => target.upgrade(command, say, left.signal));
    }
    if (incoming.method === 'POST' && incoming.url === '/tls') {
      return void stream<TlsCommand>(incoming, outgoing, (command, say) => target.changeTls(command, say, left.signal));
    }
    answer(incoming, target).then(
      (body) => outgoing.end(JSON.stringify(body)),
      (error: unknown) => {
        outgoing.statusCode = error instanceof CommandError ? 409 : 500;
        outgoing.end(JSON.stringify({ error: (error as Error).message }));
      },
    );
  });
  // We hold the lock of the directory, so an existing socket was left by a supervisor that was killed.
  rmSync(socket, { force: true });
  server.listen(shorterPath(socket));
  await once(server, 'listening');
  chmodSync(socket, 0o600);
  return server;
}

async function answer(incoming: IncomingMessage, target: AdminTarget): Promise<unknown> {
  if (incoming.method === 'GET' && incoming.url === '/status') return target.status();
  if (incoming.method === 'GET' && incoming.url === '/members') return target.members();
  if (incoming.method === 'GET' && incoming.url === '/features') return target.features();
  if (incoming.method === 'POST' && incoming.url === '/token')
    return { token: await target.tokenFor(JSON.parse(await textOf(incoming)) as TokenRequest) };
  const action = ACTIONS.find((candidate) => incoming.url === `/${candidate}`);
  if (incoming.method !== 'POST' || action === undefined) throw new CommandError(UNKNOWN_REQUEST);
  const { target: name } = JSON.parse(await textOf(incoming)) as { target: string };
  return target.act(action, name);
}

/** Streams the progress of a command: a JSON object on each line, the last one an end. */
async function stream<Command>(
  incoming: IncomingMessage,
  outgoing: ServerResponse,
  run: (command: Command, say: (line: string) => void) => Promise<void>,
): Promise<void> {
  const send = (line: StreamedLine): void => void outgoing.write(`${JSON.stringify(line)}\n`);
  try {
    await run(JSON.parse(await textOf(incoming)) as Command, (say) => send({ say }));
    send({ end: null });
  } catch (error) {
    send({ end: (error as Error).message });
  }
  outgoing.end();
}

/** `end` is null on success, else the reason of the failure. */
type StreamedLine = { readonly say: string } | { readonly end: string | null };

async function textOf(incoming: IncomingMessage): Promise<string> {
  incoming.setEncoding('utf8');
  let text = '';
  for await (const chunk of incoming) {
    text += chunk as string;
    if (text.length > BODY_LIMIT_BYTES) throw new CommandError('the request is too long');
  }
  return text;
}

export const readClusterMembers = (socket: string): Promise<MembersState> => call(socket, 'GET', '/members');

export const readClusterFeatures = (socket: string): Promise<Features> => call(socket, 'GET', '/features');

/** @throws CommandError if the change fails, or the supervisor ends first */
export const sendMemberCommand = (socket: string, command: MemberCommand, say: (line: string) => void): Promise<void> =>
  follow(socket, '/members', command, say);

/** @throws CommandError if the upgrade fails, or the supervisor ends first */
export const sendUpgrade = (socket: string, command: UpgradeCommand, say: (line: string) => void): Promise<void> =>
  follow(socket, '/upgrade', command, say);

/** @throws CommandError if the change fails, or the supervisor ends first */
export const sendTls = (socket: string, command: TlsCommand, say: (line: string) => void): Promise<void> =>
  follow(socket, '/tls', command, say);

async function follow(socket: string, url: string, command: object, say: (line: string) => void): Promise<void> {
  const incoming = await open(socket, 'POST', url, command);
  if (incoming.statusCode !== 200) return void (await bodyOf(incoming));
  let rest = '';
  for await (const piece of piecesOf(incoming)) {
    rest += piece;
    const lines = rest.split('\n');
    rest = lines.pop() ?? '';
    for (const text of lines) {
      const line = JSON.parse(text) as StreamedLine;
      if ('say' in line) say(line.say);
      else if (line.end === null) return;
      else throw new CommandError(line.end);
    }
  }
  throw supervisorGone();
}

export const readStatus = (socket: string): Promise<ClusterRecord> => call(socket, 'GET', '/status');

export const sendAction = (socket: string, action: Action, target: string): Promise<readonly ActionOutcome[]> =>
  call(socket, 'POST', `/${action}`, { target });

/** @throws CommandError if the cluster is open to everybody */
export const readToken = async (socket: string, request: TokenRequest): Promise<string> =>
  (await call<{ token: string }>(socket, 'POST', '/token', request)).token;

async function open(socket: string, method: string, url: string, body?: object): Promise<IncomingMessage> {
  const outgoing = request({ socketPath: shorterPath(socket), method, path: url, agent: false });
  // A connection that breaks later also breaks the response, which reports it.
  outgoing.on('error', () => {});
  outgoing.end(body && JSON.stringify(body));
  const [incoming] = (await once(outgoing, 'response').catch((error: NodeJS.ErrnoException) => {
    if (error.code === 'ECONNRESET' || error.code === 'EPIPE') throw supervisorGone();
    if (error.code !== 'ENOENT' && error.code !== 'ECONNREFUSED') throw error;
    const directory = path.dirname(socket);
    throw new CommandError(
      `no cluster is running in ${directory}: start one with ${commandTo('start')}, or choose another directory with --data`,
    );
  })) as [IncomingMessage];
  incoming.setEncoding('utf8');
  return incoming;
}

async function* piecesOf(incoming: IncomingMessage): AsyncGenerator<string> {
  try {
    for await (const piece of incoming) yield piece as string;
  } catch {
    throw supervisorGone();
  }
}

const supervisorGone = () =>
  new CommandError(
    'the supervisor ended before it answered: start the cluster again, and check with status and history what was done',
  );

const call = async <T>(socket: string, method: string, url: string, body?: object): Promise<T> =>
  bodyOf<T>(await open(socket, method, url, body));

/** @throws CommandError with the reason if the supervisor refuses */
async function bodyOf<T>(incoming: IncomingMessage): Promise<T> {
  let text = '';
  for await (const piece of piecesOf(incoming)) text += piece;
  const answered = JSON.parse(text) as T & { error: string };
  if (incoming.statusCode === 200) return answered;
  const isOlder = answered.error === UNKNOWN_REQUEST;
  throw new CommandError(
    isOlder ? `this cluster was started by an older release: stop it and run ${commandTo('start')}` : answered.error,
  );
}

function shorterPath(socket: string): string {
  const relative = path.relative(process.cwd(), socket);
  const shorter = relative.length < socket.length ? relative : socket;
  if (Buffer.byteLength(shorter) <= SOCKET_PATH_LIMIT_BYTES) return shorter;
  throw new CommandError(
    `${socket} is too long for a socket path (at most ${SOCKET_PATH_LIMIT_BYTES} bytes): choose a shorter data directory with --data`,
  );
}
