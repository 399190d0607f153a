import { Agent as HttpAgent, type ClientRequest, request as httpRequest, type RequestOptions } from 'node:http';
import { Agent as HttpsAgent, request as httpsRequest } from 'node:https';
import { createSecureContext } from 'node:tls';
import { urlToHttpOptions } from 'node:url';
import type { HttpAnswer, HttpPort, HttpRequest, HttpResult } from '@app/client/core';

/** Maximum connections per gateway. An open loop needs far fewer as long as the cluster keeps up. */
const SOCKETS_MAX = 2_048;
const REQUEST_TIMEOUT_MS = 10_000;

/** The credentials for the gateways. They are kept out of the load plan, because the plan appears in reports. */
export interface Access {
  /** A token that may act for every user. */
  readonly token?: string | undefined;
  /** The certificate authorities to trust for HTTPS instead of Node's, in PEM. */
  readonly ca?: string | undefined;
}

/** The URLs of each zone's gateways, by the index of the zone. */
export type Gateways = readonly (readonly string[])[];

/** Sends requests to a zone. The zone's gateways are used in round-robin order. */
export class NodeHttp implements HttpPort {
  readonly #zones: readonly { readonly gateways: readonly RequestOptions[]; rotation: number }[];
  readonly #authorization: { readonly authorization?: string };

  constructor(gateways: Gateways, { token, ca }: Access = {}) {
    const pool = { keepAlive: true, maxSockets: SOCKETS_MAX, scheduling: 'lifo' } as const;
    const tls = ca === undefined ? {} : { secureContext: createSecureContext({ ca }) };
    const optionsOf = (url: string): RequestOptions => {
      const { protocol, hostname, port } = urlToHttpOptions(new URL(url));
      return {
        protocol,
        hostname,
        port,
        path: new URL(url).pathname.replace(/\/$/, ''),
        agent: protocol === 'https:' ? new HttpsAgent({ ...pool, ...tls }) : new HttpAgent(pool),
      };
    };
    this.#zones = gateways.map((urls) => ({ gateways: urls.map(optionsOf), rotation: 0 }));
    this.#authorization = token ? { authorization: `Bearer ${token}` } : {};
  }

  /** Starts a request. The caller must handle its `error` event. */
  open(zone: number, { method, path, headers, body }: HttpRequest): ClientRequest {
    const { gateways } = this.#zones[zone]!;
    const gateway = gateways[this.#zones[zone]!.rotation++ % gateways.length]!;
    const length = body === undefined ? 0 : Buffer.byteLength(body);
    return (gateway.protocol === 'https:' ? httpsRequest : httpRequest)({
      ...gateway,
      method,
      path: gateway.path + path,
      headers: {
        ...headers,
        ...this.#authorization,
        ...(body !== undefined && { 'content-type': 'application/json' }),
        ...(method !== 'GET' && { 'content-length': length }),
      },
    }).end(body);
  }

  send(zone: number, request: HttpRequest, done: (result: HttpResult, error?: Error) => void): () => void {
    let isOver = false;
    const end = (result: HttpResult, error?: Error): void => {
      if (isOver) return;
      isOver = true;
      done(result, error);
    };
    const outgoing = this.open(zone, request);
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
    outgoing.on('error', (error: NodeJS.ErrnoException) =>
      end({ kind: error.code === 'ECONNREFUSED' ? 'not-sent' : 'lost' }, error),
    );
    return () => {
      isOver = true;
      outgoing.destroy();
    };
  }

  /**
   * Sends a request that is not part of the load.
   * @throws Error with the cause if there is no response
   */
  request(zone: number, request: HttpRequest, timeoutMs: number = REQUEST_TIMEOUT_MS): Promise<HttpAnswer> {
    return new Promise((resolve, reject) => {
      const cancel = this.send(zone, request, (result, error) => {
        clearTimeout(timer);
        if (result.kind === 'answer') resolve(result);
        else reject(error ?? new Error('the connection was lost'));
      });
      const timer = setTimeout(() => {
        cancel();
        reject(new Error(`no response within ${Math.round(timeoutMs / 1_000)} s`));
      }, timeoutMs);
    });
  }

  /** Closes all connections. */
  close(): void {
    for (const { agent } of this.#zones.flatMap(({ gateways }) => gateways)) (agent as HttpAgent).destroy();
  }
}

/** Returns the zone in a `Served-By` header, or null if the response did not come from a gateway. */
export const zoneIn = (servedBy: string | undefined): string | null => /zone=([^;\s]+)/.exec(servedBy ?? '')?.[1] ?? null;
