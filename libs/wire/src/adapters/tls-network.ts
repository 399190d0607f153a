/**
 * The wire's network over TLS 1.3, where both ends show a certificate of their cluster's authority. handshake.ts then compares the names.
 *
 * A cluster without TLS gets it in two steps, each a restart of one process after the other:
 *
 *   optional   accepts connections with and without TLS. Calls with TLS, or without where the peer does not know it yet. Refuses no
 *              certificate, so it protects nothing.
 *   required   everything else is refused.
 *
 * Both kinds come to one port. A TLS connection begins with the byte 22, and a plain one with 0, the first byte of the length of HELLO.
 */
import type { X509Certificate } from 'node:crypto';
import { connect as connectSocket, createServer, type Socket } from 'node:net';
import { connect as connectTls } from 'node:tls';
import type { Clock } from '@app/time';
import type { ByteChannel, ChannelEvents, WireAddress, WireListener, WireNetwork } from '../byte-channel.js';
import { refusal } from '../handshake.js';
import { afterThisTurn, listening, TcpChannel } from './tcp-channel.js';
import { ArrivingChannel, EitherChannel, TlsChannel } from './tls-channels.js';
import { TlsFiles, type TlsCredentials } from './tls-files.js';
import { ArrivedTls } from './tls-server.js';

export interface TlsNetworkOptions {
  readonly mode: 'optional' | 'required';
  /** Has ca.crt, tls.crt and tls.key, all PEM. They may be replaced at any time. */
  readonly directory: string;
  readonly clock: Clock;
}

export interface TlsState {
  readonly mode: 'optional' | 'required';
  /** The identities in this process's certificate, such as `triptych://CLUSTER/store/a1`. */
  readonly names?: readonly string[];
  /** When the certificate of this process becomes valid, ISO 8601. */
  readonly validFrom?: string;
  /** When the certificate of this process expires, ISO 8601. */
  readonly validUntil: string;
  /** Why renewed files cannot be used, if they cannot. */
  readonly failure: string | null;
  /** Connections now open, in both directions, that `required` would refuse. */
  readonly unprotectedConnections: number;
}

export interface TlsNetwork extends WireNetwork {
  state(): TlsState;
}

const TLS_HANDSHAKE = 22;

/** @throws Error if the certificates cannot be read or used */
export function tlsNetwork(options: TlsNetworkOptions): TlsNetwork {
  return new TlsSockets(options);
}

interface TlsSession {
  readonly ticket: Buffer;
  readonly credentials: TlsCredentials;
  /** A peer that resumes a session does not show it again. */
  readonly certificate: X509Certificate;
}

class TlsSockets implements TlsNetwork {
  readonly defer = afterThisTurn();
  readonly #isRequired: boolean;
  readonly #files: TlsFiles;
  readonly #unprotected = new Set<Socket>();
  /** The last session with each address, which saves the next connection most of the handshake. */
  readonly #sessions = new Map<string, TlsSession>();

  constructor(private readonly options: TlsNetworkOptions) {
    this.#isRequired = options.mode === 'required';
    this.#files = new TlsFiles(options.directory, options.clock);
  }

  connect(address: WireAddress, events: ChannelEvents): ByteChannel {
    if (this.#isRequired) return this.#connectSecurely(address, events);
    return new EitherChannel(
      address,
      events,
      (...to) => this.#connectSecurely(...to),
      (...to) => this.#connectPlainly(...to),
    );
  }

  listen(
    address: WireAddress,
    accept: (channel: ByteChannel, remote: string) => ChannelEvents,
    settled: (error: Error | undefined, port: number) => void,
  ): WireListener {
    const tls = new ArrivedTls(this.#files);
    const arrived = (socket: Socket): void => {
      const channel = new ArrivingChannel(socket);
      const events = accept(channel, `${socket.remoteAddress}:${socket.remotePort}`);
      channel.arrived(events, (firstByte) => {
        if (firstByte !== TLS_HANDSHAKE) {
          channel.becomes(new TcpChannel(socket, events));
          if (this.#isRequired) events.refuse?.(refusal('tls', '', ''));
          else this.#countUnprotected(socket);
          return;
        }
        channel.hasBegunTls = true;
        tls.secure(socket, {
          secured: (secured, { validUntilMs }) => {
            channel.becomes(new TlsChannel(secured, events, () => secured.getPeerX509Certificate(), validUntilMs));
            if (secured.authorized) return;
            if (!this.#isRequired) return this.#countUnprotected(secured);
            // Node could reject the peer too, but would tell neither end why.
            events.refuse?.(refusal('untrusted', '', String(secured.authorizationError)));
            channel.end();
          },
          failed: (error) => (channel.failure = error),
        });
      });
    };
    return listening(createServer({ noDelay: true }, arrived), address, settled);
  }

  state(): TlsState {
    const { uris, validFromMs, validUntilMs } = this.#files.current;
    return {
      mode: this.options.mode,
      names: uris,
      validFrom: new Date(validFromMs).toISOString(),
      validUntil: new Date(validUntilMs).toISOString(),
      failure: this.#files.failure,
      unprotectedConnections: this.#unprotected.size,
    };
  }

  #connectPlainly(address: WireAddress, events: ChannelEvents): ByteChannel {
    const socket = connectSocket({ ...address, noDelay: true }, () => {
      this.#countUnprotected(socket);
      events.opened();
    });
    return new TcpChannel(socket, events);
  }

  #connectSecurely(address: WireAddress, events: ChannelEvents): ByteChannel {
    const credentials = this.#files.current;
    const place = `${address.host}:${address.port}`;
    const known = this.#sessions.get(place);
    const last = known?.credentials === credentials ? known : undefined;
    const options = {
      ...address,
      secureContext: credentials.context,
      rejectUnauthorized: this.#isRequired,
      // Certificates name processes, not addresses. The greeting is compared with them.
      checkServerIdentity: () => undefined,
      ...(last && { session: last.ticket }),
    };
    const socket = connectTls(options, () => {
      if (!socket.authorized) this.#countUnprotected(socket);
      events.opened();
    });
    socket.setNoDelay(true);
    const shown = (): X509Certificate | undefined =>
      socket.isSessionReused() ? last?.certificate : socket.getPeerX509Certificate();
    socket.on('session', (ticket: Buffer) => {
      const certificate = shown();
      if (certificate !== undefined) this.#sessions.set(place, { ticket, credentials, certificate });
    });
    return new TlsChannel(socket, events, shown, credentials.validUntilMs);
  }

  #countUnprotected(socket: Socket): void {
    this.#unprotected.add(socket);
    socket.once('close', () => this.#unprotected.delete(socket));
  }
}
