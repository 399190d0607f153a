/** Sends adds and lists to an HTTP server of this process, so that its code is compiled before devices send theirs. */
import { connect } from 'node:net';

export interface WarmUpLoad {
  /** Each round is one add and one list, on a new connection. */
  readonly rounds: number;
  /** Ends the rounds in progress and skips the others. */
  readonly signal: AbortSignal;
}

/** The requests that had status 200. */
export interface WarmUpCounts {
  readonly adds: number;
  readonly lists: number;
}

const CONCURRENCY = 8;
const ADD_BODY = '{"device":"tv"}';

/**
 * Never rejects. The server must not persist the data that it receives.
 * @param port the server's port on 127.0.0.1
 */
export async function sendWarmUpRequests(port: number, { rounds, signal }: WarmUpLoad): Promise<WarmUpCounts> {
  const counts = { adds: 0, lists: 0 };
  let next = 0;
  const sendRounds = async (): Promise<void> => {
    while (next < rounds && !signal.aborted) {
      const [add, list] = await exchange(port, requestsOf(next++), signal);
      if (add === 200) counts.adds++;
      if (list === 200) counts.lists++;
    }
  };
  await Promise.all(Array.from({ length: CONCURRENCY }, sendRounds));
  return counts;
}

/** Every second add has a body. */
function requestsOf(round: number): string[] {
  const list = `/v1/users/user-${round}/favorites`;
  const head = 'HTTP/1.1\r\nHost: localhost\r\nAccept: */*\r\n';
  const rest = round % 2 === 0 ? '0\r\n\r\n' : `${ADD_BODY.length}\r\nContent-Type: application/json\r\n\r\n${ADD_BODY}`;
  return [`PUT ${list}/film-${round} ${head}Content-Length: ${rest}`, `GET ${list}?limit=20 ${head}\r\n`];
}

/**
 * Sends the requests one after the other and resolves to the statuses received. Responses must have a Content-Length. Node's HTTP client
 * would cost as much CPU as the server that it warms up.
 */
function exchange(port: number, requests: readonly string[], signal: AbortSignal): Promise<number[]> {
  const statuses: number[] = [];
  const socket = connect({ host: '127.0.0.1', port, noDelay: true }).setEncoding('latin1');
  const abort = (): void => void socket.destroy();
  signal.addEventListener('abort', abort);
  let received = '';
  socket.on('data', (text: string) => {
    received += text;
    const bodyStart = received.indexOf('\r\n\r\n') + 4;
    if (bodyStart < 4 || received.length < bodyStart + Number(/^content-length: (\d+)/im.exec(received)?.[1] ?? 0)) return;
    const next = requests[statuses.push(Number(received.slice(9, 12)))];
    received = '';
    if (next === undefined) socket.end();
    else socket.write(next);
  });
  socket.write(requests[0]!);
  return new Promise((resolve) => {
    socket
      .on('error', () => {})
      .on('close', () => {
        signal.removeEventListener('abort', abort);
        resolve(statuses);
      });
  });
}
