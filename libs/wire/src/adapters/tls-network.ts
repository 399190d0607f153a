/**
 * WireNetwork over mutual TLS 1.3. Both ends present a certificate from the cluster's CA, and handshake.ts checks the names.
 *
 * To enable TLS on an existing cluster, do one rolling restart for each mode:
 *
 * - optional: accepts TLS and plaintext connections, and falls back to plaintext if a peer does not support TLS yet. It accepts
 *   any certificate, so it provides no security.
 * - required: accepts only TLS with a trusted certificate.
 *
 * Both kinds of connection share one port. TLS starts with the byte 22, and plaintext with 0, the first byte of HELLO's length.
 */
import { X509Certificate } from 'node:crypto';
import { connect as connectSocket, createServer, Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { connect as connectTls } from 'node:tls';
import { disableFastApiCalls, rememberedLookup } from '@app/runtime';
import type { Clock } from '@app/time';
import type { ByteChannel, ChannelEvents, PeerCertificate, WireAddress, WireListener, WireNetwork } from '../byte-channel.js';
import { refusal } from '../handshake.js';
import { afterThisIteration, listening, TcpChannel } from './tcp-channel.js';
import { EitherChannel, peerCertificateOf, PendingChannel, TlsChannel } from './tls-channels.js';
import { TlsConnections } from './tls-connections.js';
import { authorityName, TlsFiles, urisOf, type TlsCredentials } from './tls-files.js';
import { ArrivedTls } from './tls-server.js';

/** Tells `tlsNetwork` where its certificates are, and whether it also accepts plaintext connections. */
export interface TlsNetworkOptions {
  readonly mode: 'optional' | 'required';
  /**
   * Contains ca.crt, tls.crt and tls.key in PEM format, and optionally revoked.txt, which lists the certificate URIs of the peers to
   * reject, one per line. The files can be replaced at any time, and take effect within 10 seconds.
   */
  readonly directory: string;
  readonly clock: Clock;
  /** Opens the stream for an outgoing TLS connection, such as a tunnel. Default: a TCP connection. */
  readonly dial?: (address: WireAddress) => Duplex;
}

export interface TlsState {
  readonly mode: 'optional' | 'required';
  /** The identities in this process's certificate, such as `triptych://CLUSTER/store/a1`. */
  readonly names?: readonly string[];
  /** When this process's certificate becomes valid, in ISO 8601 format. */
  readonly validFrom?: string;
  /** When this process's certificate expires, in ISO 8601 format. */
  readonly validUntil: string;
  /** Why the last certificate reload failed, or null. */
  readonly failure: string | null;
  /** Number of open connections, incoming and outgoing, that `required` mode would reject. */
  readonly unprotectedConnections: number;
  /** The name of the CA that issued this process's certificate. */
  readonly issuer?: string;
  /** The names of the CAs that this process trusts. */
  readonly authorities?: readonly string[];
  /** The names of the CAs that issued the certificate at either end of an open connection. */
  readonly issuersInUse?: readonly string[];
}

export interface TlsNetwork extends WireNetwork {
  state(): TlsState;
  /** Rereads the directory immediately and applies it to open connections. A failure is reported in `state().failure`. */
  reload(): void;
}

const TLS_HANDSHAKE = 22;

/** @throws Error if the certificates cannot be read or used */
export function tlsNetwork(options: TlsNetworkOptions): TlsNetwork {
  // See `tcpNetwork`.
  disableFastApiCalls();
  return new TlsSockets(options);
}

/** The certificates of a network, for connections that exchange them without TLS (local-network.ts). */
export interface LocalTrust {
  /** This process's certificate, in DER format. */
  readonly own: Buffer;
  /** Returns null unless the certificate is valid now, and a trusted CA has signed it directly. */
  readonly check: (shown: Buffer) => TrustedPeer | null;
}

export interface TrustedPeer {
  readonly certificate: PeerCertificate | undefined;
  /** Applies revocations and changes of the CA to the connection, from now until it closes. */
  watch(socket: Socket, events: ChannelEvents): void;
}

/** Returns null for a network without TLS. */
export const localTrustOf = (network: WireNetwork): LocalTrust | null =>
  network instanceof TlsSockets ? network.localTrust() : null;

function trustedCertificate(der: Buffer, authorities: readonly X509Certificate[]): X509Certificate | null {
  const isCurrent = ({ validFrom, validTo }: X509Certificate): boolean =>
    Date.parse(validFrom) <= Date.now() && Date.now() < Date.parse(validTo);
  try {
    const shown = new X509Certificate(der);
    return isCurrent(shown) && authorities.some((ca) => isCurrent(ca) && shown.verify(ca.publicKey)) ? shown : null;
  } catch {
    return null;
  }
}

interface TlsSession {
  readonly ticket: Buffer;
  readonly credentials: TlsCredentials;
  /** Cached because a peer does not present its certificate again when it resumes a session. */
  readonly certificate: X509Certificate;
}

class TlsSockets implements TlsNetwork {
  readonly defer = afterThisIteration();
  readonly #isRequired: boolean;
  readonly #files: TlsFiles;
  readonly #connections: TlsConnections;
  readonly #unprotected = new Set<Socket>();
  /** The last TLS session for each address. Resuming it skips most of the handshake. */
  readonly #sessions = new Map<string, TlsSession>();

  constructor(private readonly options: TlsNetworkOptions) {
    this.#isRequired = options.mode === 'required';
    this.#files = new TlsFiles(options.directory, options.clock, () => this.defer(() => this.#connections.reviewAll()));
    this.#connections = new TlsConnections(this.#files, options.clock);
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
    const tls = new ArrivedTls(this.#files.current);
    const arrived = (socket: Socket): void => {
      const channel = new PendingChannel(socket, () => events);
      const events: ChannelEvents = accept(channel, `${socket.remoteAddress}:${socket.remotePort}`);
      channel.arrived((firstByte) => {
        if (firstByte !== TLS_HANDSHAKE) {
          channel.becomes(new TcpChannel(socket, events));
          if (this.#isRequired) events.refuse?.(refusal('tls', '', ''));
          else this.#countUnprotected(socket);
          return;
        }
        channel.hasBegunTls = true;
        const credentials = this.#files.current;
        tls.secure(socket, credentials, {
          secured: (secured) => {
            const peer = secured.getPeerX509Certificate();
            channel.becomes(new TlsChannel(secured, socket, events, () => peer, credentials.certificate));
            if (secured.authorized && peer !== undefined)
              return this.#connections.add({ socket: secured, events, credentials, peer });
            if (!this.#isRequired) return this.#countUnprotected(secured);
            // Node could reject the peer itself, but would not tell either end why.
            events.refuse?.(refusal('untrusted', '', String(secured.authorizationError)));
            channel.end();
          },
          failed: (error) => (channel.failure = error),
        });
      });
    };
    return listening(createServer({ noDelay: true }, arrived), address, settled);
  }

  reload(): void {
    this.#files.reload();
  }

  state(): TlsState {
    const { certificate, authorities } = this.#files.current;
    return {
      mode: this.options.mode,
      names: urisOf(certificate),
      validFrom: certificate.validFromDate.toISOString(),
      validUntil: certificate.validToDate.toISOString(),
      failure: this.#files.failure,
      unprotectedConnections: this.#unprotected.size,
      issuer: authorityName(certificate.issuer),
      authorities: authorities.map(({ subject }) => authorityName(subject)),
      issuersInUse: this.#connections.issuers(),
    };
  }

  localTrust(): LocalTrust {
    const credentials = this.#files.current;
    return {
      own: credentials.certificate.raw,
      check: (shown) => {
        const peer = trustedCertificate(shown, credentials.authorities);
        if (peer === null) return null;
        return {
          certificate: peerCertificateOf(peer, credentials.certificate),
          watch: (socket, events) => this.#connections.add({ socket, events, credentials, peer }),
        };
      },
    };
  }

  #connectPlainly(address: WireAddress, events: ChannelEvents): ByteChannel {
    const socket = connectSocket({ ...address, lookup: rememberedLookup, noDelay: true }, () => {
      this.#countUnprotected(socket);
      events.opened();
    });
    return new TcpChannel(socket, events);
  }

  /** Opens the TCP connection first, because Node cannot reset one that a TLS socket has opened itself. */
  #connectSecurely(address: WireAddress, events: ChannelEvents): ByteChannel {
    const { dial } = this.options;
    if (dial !== undefined) return this.#secure(dial(address), address, events);
    const socket = connectSocket({ ...address, lookup: rememberedLookup, noDelay: true }, () => {
      channel.hasBegunTls = true;
      channel.becomes(this.#secure(socket, address, events));
    });
    const channel = new PendingChannel(socket, () => events);
    return channel;
  }

  #secure(stream: Duplex, address: WireAddress, events: ChannelEvents): ByteChannel {
    const credentials = this.#files.current;
    const place = `${address.host}:${address.port}`;
    const known = this.#sessions.get(place);
    const last = known?.credentials === credentials ? known : undefined;
    const options = {
      ...address,
      socket: stream,
      secureContext: credentials.context,
      rejectUnauthorized: this.#isRequired,
      // Certificates identify processes, not hosts. The wire handshake checks the name instead.
      checkServerIdentity: () => undefined,
      ...(last && { session: last.ticket }),
    };
    let peer: X509Certificate | undefined;
    const socket = connectTls(options, () => {
      peer = socket.isSessionReused() ? last?.certificate : socket.getPeerX509Certificate();
      if (!socket.authorized) this.#countUnprotected(socket);
      // `opened` sends HELLO. Call it before `add`, which may reject a revoked server, so that the server can parse the
      // rejection.
      events.opened();
      if (socket.authorized && peer !== undefined) this.#connections.add({ socket, events, credentials, peer });
    });
    socket.on('session', (ticket: Buffer) => {
      if (peer !== undefined) this.#sessions.set(place, { ticket, credentials, certificate: peer });
    });
    return new TlsChannel(socket, stream instanceof Socket ? stream : null, events, () => peer, credentials.certificate);
  }

  #countUnprotected(socket: Socket): void {
    this.#unprotected.add(socket);
    socket.once('close', () => this.#unprotected.delete(socket));
  }
}
