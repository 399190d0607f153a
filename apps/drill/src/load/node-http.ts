import { Agent, request as httpRequest } from 'node:http';
import type { HttpPort, HttpRequest, HttpResult } from '@app/client/core';

/** Maximum connections per gateway. An open loop needs far fewer as long as the cluster keeps up. */
const SOCKETS_MAX = 2_048;

export class NodeHttp implements HttpPort {
  readonly #agents: readonly Agent[];
  readonly #urls: readonly URL[];

  /** @param token a service token, if the gateways require one */
  constructor(
    gateways: readonly string[],
    private readonly token?: string,
  ) {
    this.#urls = gateways.map((url) => new URL(url));
    this.#agents = gateways.map(() => new Agent({ keepAlive: true, maxSockets: SOCKETS_MAX, scheduling: 'lifo' }));
  }

  send(gateway: number, { method, path, headers, body }: HttpRequest, done: (result: HttpResult) => void): () => void {
    let isOver = false;
    const end = (result: HttpResult): void => {
      if (isOver) return;
      isOver = true;
      done(result);
    };
    const { hostname, port } = this.#urls[gateway]!;
    const length = body === undefined ? 0 : Buffer.byteLength(body);
    const outgoing = httpRequest({
      agent: this.#agents[gateway],
      hostname,
      port,
      method,
      path,
      headers: {
        ...headers,
        ...bearing(this.token),
        ...(body !== undefined && { 'content-type': 'application/json' }),
        ...(method !== 'GET' && { 'content-length': length }),
      },
    });
    outgoing.on('response', (answer) => {
      const chunks: Buffer[] = [];
      answer.on('data', (chunk: Buffer) => chunks.push(chunk));
      answer.on('end', () =>
        end({
          kind: 'answer',
          status: answer.statusCode!,
          headers: answer.headers as Record<string, string | undefined>,
          body: Buffer.concat(chunks).toString(),
        }),
      );
      answer.on('error', () => end({ kind: 'lost' }));
      answer.on('close', () => end({ kind: 'lost' }));
    });
    outgoing.on('error', (error: NodeJS.ErrnoException) => end({ kind: error.code === 'ECONNREFUSED' ? 'not-sent' : 'lost' }));
    outgoing.end(body);
    return () => {
      isOver = true;
      outgoing.destroy();
    };
  }
}

export const bearing = (token: string | undefined): { readonly authorization?: string } =>
  token ? { authorization: `Bearer ${token}` } : {};
