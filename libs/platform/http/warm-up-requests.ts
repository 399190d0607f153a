/** Sends add and list requests to an HTTP server in this process, so that V8 compiles its code before real traffic arrives. */
import { connect } from 'node:net';

export interface WarmUpLoad {
  /** The name in `/v1/users/:userId/NAME`. */
  readonly list: string;
  /** The JSON body of every second add, in ASCII. */
  readonly body: string;
  /** Each round is one add and one list, on a new connection. */
  readonly rounds: number;
  /** Aborts the rounds in progress and skips the rest. */
  readonly signal: AbortSignal;
}

/** The number of requests that returned status 200. */
export interface WarmUpCounts {
  readonly adds: number;
  readonly lists: number;
}

const CONCURRENCY = 8;

/**
 * Never rejects. The server must not persist the data that it receives.
 * @param port the server's port on 127.0.0.1
 */
export async function sendWarmUpRequests(port: number, load: WarmUpLoad): Promise<WarmUpCounts> {
  const { rounds, signal } = load;
  const counts = { adds: 0, lists: 0 };
  let next = 0;
  const sendRounds = async (): Promise<void> => {
    while (next < rounds && !signal.aborted) {
      const [add, list] = await exchange(port, requestsOf(load, next++), signal);
      if (add === 200) counts.adds++;
      if (list === 200) counts.lists++;
    }
  };
  await Promise.all(Array.from({ length: CONCURRENCY }, sendRounds));
  return counts;
}

function requestsOf({ list: name, body }: WarmUpLoad, round: number): string[] {
  const list = `/v1/users/user-${round}/${name}`;
  const head = 'HTTP/1.1\r\nHost: localhost\r\nAccept: */*\r\n';
  const rest = round % 2 === 0 ? '0\r\n\r\n' : `${body.length}\r\nContent-Type: application/json\r\n\r\n${body}`;
  return [`PUT ${list}/item-${round} ${head}Content-Length: ${rest}`, `GET ${list}?limit=20 ${head}\r\n`];
}

/**
 * Sends the requests in sequence and resolves to their statuses. Responses must have a Content-Length. This uses a raw socket,
 * because Node's HTTP client would cost as much CPU as the server.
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
