/**
 * Calls admin ports over TLS. Both ends are identified by their public keys, as in SSH, and not by the cluster's CA. A process or an
 * operator can therefore still connect after missing a CA rotation or the expiry of a certificate.
 */
import { once } from 'node:events';
import type { ClientRequest, IncomingMessage } from 'node:http';
import { Agent, type AgentOptions, request as httpsRequest, type RequestOptions } from 'node:https';
import type { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { createSecureContext, type TLSSocket } from 'node:tls';
import type { AdminCall } from '@app/admin-api';
import { type CertifiedKey, fingerprintOf } from '@app/certificates';
import { ERRORS, type ErrorCode, knownReasonCode, TriptychError } from '@app/contracts';
import { type Address, textOfAddresses } from '@app/environment';
import { type LocalSockets, rememberedLookup } from '@app/runtime';

type AbortableCall<T> = AdminCall<T> & { readonly signal?: AbortSignal };

export interface AdminTarget extends Address {
  /** Decides by the fingerprint of the server's key whether to send the request. */
  readonly isTrusted: (key: string) => boolean;
}

/** The call failed without a response. */
export class NoResponse extends Error {
  override readonly name = 'NoResponse';

  /** @param kind `unsent` and `untrusted` mean that the server did not receive the request */
  constructor(
    message: string,
    readonly kind: 'unsent' | 'untrusted' | 'lost',
    readonly hasTimedOut = false,
  ) {
    super(message);
  }
}

const CONNECT_TIMEOUT_MS = 3_000;
/** Less than the server's timeout of 72 s, so that the client closes an idle connection first. */
const IDLE_MS = 60_000;

const peerKeys = new WeakMap<TLSSocket, string>();

/** Returns the fingerprint of the peer's key, or '' if the peer presented none. */
export function peerKeyOf(socket: TLSSocket): string {
  if (!peerKeys.has(socket)) {
    const certificate = socket.getPeerX509Certificate();
    peerKeys.set(socket, certificate === undefined ? '' : fingerprintOf(certificate));
  }
  return peerKeys.get(socket)!;
}

/** Prefers the Unix socket of a port. TLS runs over it too, because the keys identify both ends. */
class HostAgent extends Agent {
  constructor(
    private readonly localSockets: LocalSockets | undefined,
    options: AgentOptions,
  ) {
    super(options);
  }

  override createConnection(options: RequestOptions, created?: (error: null, stream: Duplex) => void): Duplex | null | undefined {
    const socket = this.localSockets?.connect({ host: options.host!, port: Number(options.port) });
    if (!socket) return super.createConnection(options);
    const secure = (over: object): void => created!(null, super.createConnection({ ...options, ...over })!);
    const failed = (): void => secure({});
    socket.once('error', failed).once('connect', () => secure({ socket: socket.off('error', failed) }));
    return undefined;
  }
}

export class AdminClient {
  /** The fingerprint of this client's key. */
  readonly key: string;
  readonly #agent: Agent;
  #isClosed = false;

  constructor({ certificate, key }: CertifiedKey, sockets?: LocalSockets) {
    this.key = fingerprintOf(certificate);
    this.#agent = new HostAgent(sockets, {
      // Given a key, Node would parse it again for every connection.
      secureContext: createSecureContext({ cert: certificate, key, minVersion: 'TLSv1.3' }),
      ...{ keepAlive: true, timeout: IDLE_MS, lookup: rememberedLookup },
      // `#send` checks the server's key instead of its certificate chain. Session resumption is disabled, because the server does
      // not present its key in a resumed session.
      ...{ rejectUnauthorized: false, maxCachedSessions: 0 },
    });
  }

  /** @throws TriptychError with the server's problem, or NoResponse */
  call<T>(target: AdminTarget, call: AbortableCall<T>, headers: Readonly<Record<string, string>> = {}): Promise<T> {
    return this.callWith(target, call, () => call.body, headers);
  }

  /** Works like `call`, for a body that depends on the server's key. */
  async callWith<T>(
    target: AdminTarget,
    { method, path, timeoutMs, patience, signal, responseMaxBytes = Infinity }: AbortableCall<T>,
    bodyFor: (serverKey: string) => object | undefined,
    headers: Readonly<Record<string, string>> = {},
  ): Promise<T> {
    const options = {
      method,
      path: `/admin/${path}`,
      signal,
      timeoutMs,
      patience,
      headers: { ...headers, 'content-type': 'application/json' },
    };
    const { status, body } = await this.#send(target, options, async (request, serverKey) => {
      const sent = bodyFor(serverKey);
      if (sent === undefined) request.removeHeader('content-type');
      const [response] = (await once(request.end(sent && JSON.stringify(sent)), 'response')) as [IncomingMessage];
      return { status: response.statusCode!, body: JSON.parse(await textOf(response, responseMaxBytes)) as unknown };
    });
    if (status < 300) return body as T;
    const { code, detail, reason, reasonCode } = body as {
      code?: ErrorCode;
      detail?: string;
      reason?: string;
      reasonCode?: string;
    };
    const known = code !== undefined && Object.hasOwn(ERRORS, code) ? code : 'INTERNAL';
    throw new TriptychError(known, detail ?? `status ${status}`, reason === undefined ? {} : { reason }, {
      reasonCode: knownReasonCode(reasonCode),
    });
  }

  /**
   * Opens a connection to the wire port of a store node, through the target.
   * @throws NoResponse, or Error if the target rejects the request
   */
  async tunnel(target: AdminTarget, to: Address): Promise<Socket> {
    const options = { method: 'CONNECT', path: textOfAddresses([to]), timeoutMs: 2 * CONNECT_TIMEOUT_MS };
    const [{ statusCode }, socket, head] = await this.#send(
      target,
      options,
      (request) => once(request.end(), 'connect') as Promise<[IncomingMessage, Socket, Buffer]>,
    );
    socket.setTimeout(0).unshift(head);
    if (statusCode === 200) return socket;
    socket.destroy();
    if (statusCode === 502) throw new Error(`the store node at ${options.path} is down or unreachable`);
    throw new Error(`the tunnel to ${options.path} failed with status ${statusCode}`);
  }

  /** Fails the calls in progress, and all later ones. */
  close(): void {
    this.#isClosed = true;
    this.#agent.destroy();
  }

  /** Calls `exchange` once the server has proved that it has a trusted key. Nothing is sent before that. */
  async #send<T>(
    target: AdminTarget,
    { timeoutMs, patience = 1, ...options }: RequestOptions & Pick<AdminCall, 'timeoutMs' | 'patience'>,
    exchange: (request: ClientRequest, serverKey: string) => Promise<T>,
  ): Promise<T> {
    const address = textOfAddresses([target]);
    if (this.#isClosed) throw new NoResponse(`the connection to ${address} is closed`, 'unsent');
    const request = httpsRequest({ ...options, host: target.host, port: target.port, agent: this.#agent });
    request.on('error', () => {});
    let hasTimedOut = false;
    const timeOut = (): void => {
      hasTimedOut = true;
      request.destroy(new Error('timed out'));
    };
    const [connecting, responding] = [
      setTimeout(timeOut, patience * CONNECT_TIMEOUT_MS),
      setTimeout(timeOut, patience * timeoutMs),
    ];
    let kind: NoResponse['kind'] = 'unsent';
    try {
      const socket = await secureSocketOf(request).finally(() => clearTimeout(connecting));
      kind = 'untrusted';
      if (!target.isTrusted(peerKeyOf(socket))) throw new Error('its key is not that of a known process');
      kind = 'lost';
      return await exchange(request, peerKeyOf(socket));
    } catch (error) {
      request.destroy();
      const { code, message } = error as NodeJS.ErrnoException;
      const reason = code === 'EPROTO' ? 'it does not accept TLS' : (code ?? message);
      throw new NoResponse(
        `${address} ${kind === 'untrusted' ? 'is not trusted' : 'does not respond'}: ${reason}`,
        kind,
        hasTimedOut,
      );
    } finally {
      clearTimeout(responding);
    }
  }
}

async function textOf(response: AsyncIterable<Buffer>, maxBytes: number): Promise<string> {
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of response) {
    if ((bytes += chunk.length) > maxBytes) throw new Error(`its response exceeds ${maxBytes} bytes`);
    chunks.push(chunk);
  }
  return Buffer.concat(chunks).toString();
}

function secureSocketOf(request: ClientRequest): Promise<TLSSocket> {
  return new Promise((resolve, reject) => {
    request.once('error', reject).once('socket', (socket: TLSSocket) => {
      if (peerKeys.has(socket)) resolve(socket);
      else socket.once('secureConnect', () => resolve(socket));
    });
  });
}
