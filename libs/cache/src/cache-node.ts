/**
 * A memcached node and its circuit. The circuit opens when the connection closes or stalls, and commands then fail immediately.
 * The node reconnects in the background, and closes the circuit once a probe gets a timely reply, so no caller waits for a probe.
 * A server that ends an idle connection has missed no write, so that connection is replaced without opening the circuit.
 */
import { type CircuitState, type ManualCircuit, manualCircuit } from '@app/circuit';
import { addressOfCacheNode, type CacheNodeAddress } from '@app/contracts';
import { backoffMs, type Cancel, type Random } from '@app/time';
import { Connection, type ConnectionPorts, type Failure } from './connection.js';

/** The circuit state and the failures of one memcached node, as this process sees them. */
export interface CacheNodeState {
  readonly address: string;
  readonly circuit: CircuitState;
  /** Cumulative number of commands that were sent to the node and failed. */
  readonly failures: number;
  readonly lastFailure: string | null;
}

export interface NodePorts extends ConnectionPorts {
  readonly random: Random;
  readonly onCircuit: (state: CacheNodeState) => void;
}

const NEVER_REPLIED = 'the node has never replied, so it may require TLS, or SASL, which is not supported';
const CONNECT_TIMEOUT_MS = 2_000;
const RETRY_FIRST_MS = 100;
const RETRY_LONGEST_MS = 2_000;
/** The backoff is reset only after this long without an outage, because a node can pass probes but fail under load. */
const STABLE_AFTER_MS = 10_000;

export class CacheNode {
  /** Replaced after each outage, and when the server closes it as idle. */
  connection: Connection;
  /** When the last outage ended, on the monotonic clock. */
  recoveredAtMs = -Infinity;
  readonly #circuit: ManualCircuit;
  #attempts = 0;
  #failures = 0;
  #lastFailure: Failure | null = null;
  #cancelTimer: Cancel = () => {};
  #isStopped = false;
  /** Whether any earlier connection received a reply. */
  #hasReplied = false;

  constructor(
    private readonly address: CacheNodeAddress,
    private readonly ports: NodePorts,
  ) {
    this.#circuit = manualCircuit(`cache/${addressOfCacheNode(address)}`, ports.clock, () => (this.connection = this.#connect()));
    this.connection = this.#connect();
  }

  get circuit(): CircuitState {
    return this.#circuit.state();
  }

  state(): CacheNodeState {
    const address = addressOfCacheNode(this.address);
    // A server that expects another protocol does not say so.
    const isMute = !this.#hasReplied && !this.connection.hasReplied;
    const { kind, message = null } = this.#lastFailure ?? {};
    const lastFailure = isMute && kind === 'no-reply' ? `${message}; ${NEVER_REPLIED}` : message;
    return { address, circuit: this.circuit, failures: this.#failures, lastFailure };
  }

  stop(): void {
    this.#isStopped = true;
    this.#circuit.stop();
    this.#cancelTimer();
    this.connection.close({ kind: 'other', message: 'the node was removed' });
  }

  #connect(): Connection {
    const connection = new Connection(this.address, this.ports, {
      opened: () => {
        this.#cancelTimer();
        if (this.circuit === 'half-open') this.#probe(connection);
      },
      failed: (failure) => {
        this.#failures++;
        this.#lastFailure = failure;
      },
      closed: (failure, wasIdle) => {
        this.#hasReplied ||= connection.hasReplied;
        if (!wasIdle || this.circuit !== 'closed') return this.#open(failure);
        this.#cancelTimer();
        this.connection = this.#connect();
      },
    });
    this.#cancelTimer = this.ports.clock.after(CONNECT_TIMEOUT_MS, () =>
      connection.close({ kind: 'other', message: 'connecting timed out' }),
    );
    return connection;
  }

  #open(failure: Failure): void {
    const { clock, random, onCircuit } = this.ports;
    const wasClosed = this.circuit === 'closed';
    if (wasClosed && clock.monotonicMs() >= this.recoveredAtMs + STABLE_AFTER_MS) this.#attempts = 0;
    this.#lastFailure = failure;
    this.#cancelTimer();
    if (this.#isStopped) return;
    this.#circuit.open(backoffMs(++this.#attempts, RETRY_FIRST_MS, RETRY_LONGEST_MS, random.fraction()));
    if (wasClosed) onCircuit(this.state());
  }

  #probe(connection: Connection): void {
    // Only a ticket shows whether CAS is enabled. A cache that takes no tickets works without it.
    connection.send(this.#lastFailure?.kind === 'cas-disabled' ? 'mg probe N1 c' : 'mg probe', (reply) => {
      if (reply === null) return connection.close(this.#lastFailure!);
      this.#circuit.close();
      this.recoveredAtMs = this.ports.clock.monotonicMs();
      this.ports.onCircuit(this.state());
    });
  }
}
