/**
 * The protocol between commands and the supervisor of a local cluster: HTTP with JSON bodies over a Unix socket in the data
 * directory. A socket is used because only its owner can open it. A loopback port would need a token to keep out other users and
 * web pages.
 *
 * After an upgrade the supervisor still runs the old release, so the protocol must remain compatible in both directions.
 */
import path from 'node:path';
import type { TlsMode } from '@app/environment';
import { CommandError, type Output, type Progress } from '@app/terminal';
import type { ProcessRecord } from './cluster-file.js';

export const ACTIONS = ['kill', 'stop', 'start', 'pause', 'resume'] as const;
export type Action = (typeof ACTIONS)[number];

export interface ActionOutcome {
  readonly name: string;
  /** Whether the process is now in the requested state, even if it already was. */
  readonly done: boolean;
  /** For example `killed` or `was not running`. */
  readonly text: string;
}

/** Controls a cluster's processes, which a `ClusterConnection` cannot do. */
export interface ProcessControl {
  /** The current state of every process. */
  readonly processes: readonly ProcessRecord[];
  /** @param target the name of a zone, a role or a process */
  act(action: Action, target: string): Promise<readonly ActionOutcome[]>;
}

export const TOKEN_ROLES = ['service', 'admin'] as const;

export interface TokenRequest {
  readonly user: string;
  /** Without a role, the token gives access only to the user's own lists. */
  readonly role?: (typeof TOKEN_ROLES)[number] | undefined;
  /** Further user ids that the token may act for. */
  readonly profiles?: readonly string[] | undefined;
}

/**
 * `gone` names other members that are permanently lost. The change does not wait for them. In a local cluster, the supervisor
 * requires `zone` for `add`, and never receives `with`.
 */
export type MemberCommand = { readonly gone?: readonly string[] } & (
  | { readonly kind: 'add'; readonly zone?: string | undefined; readonly isNewZone?: boolean | undefined }
  | { readonly kind: 'remove' | 'drain'; readonly node: string }
  | { readonly kind: 'replace'; readonly node: string; readonly with?: string | undefined }
  | { readonly kind: 'weight'; readonly node: string; readonly weight: number }
  | { readonly kind: 'cancel' }
);

export interface UpgradeCommand {
  /** Default: all zones. */
  readonly zone?: string;
  /** The directory of the new build, or null to roll back. */
  readonly build: string | null;
}

/** What a supervisor does on request. Every method fails with a CommandError. Aborting `signal` ends a rolling restart early. */
export interface SupervisorApi extends Pick<ProcessControl, 'act'> {
  tokenFor(request: TokenRequest): Promise<string>;
  changeMembers(command: MemberCommand, output: Output): Promise<void>;
  upgrade(command: UpgradeCommand, output: Output, signal?: AbortSignal): Promise<void>;
  changeTls(command: { readonly mode: TlsMode }, output: Output, signal?: AbortSignal): Promise<void>;
}

/**
 * One line of the response to a long operation. The last line is `end`, which holds the error message, or null on success.
 * An error has a `reasonCode` if its cause is known, both here and in the body `{error}` of a failed call.
 * `task` starts or ends a progress report, and `state` updates it.
 */
export type StreamedLine =
  | { readonly say: string }
  | { readonly task: Parameters<Output['progress']>[0] | null }
  | { readonly state: Parameters<Progress['update']>[0] }
  | { readonly end: string | null; readonly reasonCode?: string | undefined };

/** The maximum length of a socket path on macOS, not counting the terminating zero byte. Linux allows longer paths. */
const SOCKET_PATH_LIMIT_BYTES = 103;

/**
 * Returns the relative path of the socket if that is shorter than the absolute one.
 * @throws CommandError if both are too long
 */
export function socketPathOf(socket: string): string {
  const relative = path.relative(process.cwd(), socket);
  const shorter = relative.length < socket.length ? relative : socket;
  if (Buffer.byteLength(shorter) <= SOCKET_PATH_LIMIT_BYTES) return shorter;
  throw new CommandError(
    `${socket} is too long for a socket path (at most ${SOCKET_PATH_LIMIT_BYTES} bytes): choose a shorter data directory with --data`,
  );
}
