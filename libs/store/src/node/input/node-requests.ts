/**
 * Checks the requests of peers, other regions, restores and backups. They pass on what a coordinator has accepted, perhaps under an
 * older release, so a delta only has to be decodable: replicas that rejected different writes would never converge. Rows and deltas
 * are decoded once, with `decoded`, by the handler that applies them.
 */
import { type HistoryRecord, HISTORIES_MAX, type RingMember, type RowKey } from '@app/contracts';
import { type BackupRequest, PIECE_MAX_BYTES } from '../../core/backup/backup-messages.js';
import { HISTORY_MARKS_MAX_COUNT, LOCATION_MAX_LENGTH } from '../../core/backup/history-record.js';
import type { Mark } from '../../core/backup/mark.js';
import { PARTS_MAX_COUNT, type RestoreRequest, type RowPart } from '../../core/backup/restore-messages.js';
import { PROPOSAL_MAX_BYTES } from '../../core/conditions/decree.js';
import type { Ballot, EpochName } from '../../core/membership/epoch-vote.js';
import { decodeMembership } from '../../core/membership/membership-record.js';
import { decodeRanges } from '../../core/merkle/leaf-ranges.js';
import { decodeLeafRows, decodeLeaves } from '../../core/merkle/leaf-rows.js';
import { answerDiff } from '../../core/merkle/merkle-diff.js';
import { EMPTY_HASH, LEAF_COUNT } from '../../core/merkle/merkle-tree.js';
import { answerQuestion } from '../../core/regions/range-diff.js';
import { SLOT_COUNT } from '../../core/ring/token-allocator.js';
import { decodeDelta } from '../../core/row/delta.js';
import { decodeKnowledge } from '../../core/row/row-difference.js';
import { decodeSlots } from '../../core/sync/unsynced-slots.js';
import type { RegionRequest } from '../../ports/region-transport.js';
import { MAX_VALUE_BYTES } from '../../ports/storage-engine.js';
import type { PeerRequest, WriteTracking } from '../../ports/transport.js';
import { check, decoded, isBytes, isHex, isId, isInteger, isList, isRowKey, isText, isWellFormedDot } from './fields.js';

/** A new kind of request does not compile without an entry. */
type Checks<Request extends { readonly kind: string }> = {
  readonly [Kind in Request['kind']]: (request: Request & { readonly kind: Kind }) => boolean;
};

/** For the lists that have no limit of their own. Senders stay far below it. */
const ELEMENTS_MAX = 65_536;
/** An epoch's mark must be a safe integer (KnownEpoch.mark). */
const EPOCH_MAX = 2 ** 20;
const ROUND_MAX = 2 ** 48;
const HOST_MAX_LENGTH = 255;

const decodes = (bytes: Uint8Array, decode: (bytes: Uint8Array) => unknown): boolean =>
  decoded('a field of the request', bytes, decode) !== undefined;
const emptyHash = (): Uint8Array => EMPTY_HASH;
const isCursor = (after: RowKey | null): boolean => after === null || isRowKey(after);
const areSerials = (serials: readonly number[]): boolean =>
  Array.isArray(serials) && serials.length <= ELEMENTS_MAX && serials.every(Number.isSafeInteger);
const isTracking = (tracking: WriteTracking | undefined): boolean =>
  tracking === undefined || (Number.isSafeInteger(tracking?.serial) && areSerials(tracking.confirmed));
const isEpoch = (name: EpochName): boolean => isInteger(name?.epoch, 0, EPOCH_MAX) && isText(name.hash, 16);
const isBallot = (ballot: Ballot): boolean => isInteger(ballot?.round, 0, ROUND_MAX) && isHex(ballot.attempt);
const areNames = (names: readonly string[]): boolean => isList(names, ELEMENTS_MAX, (name) => isText(name, 128));

function areIndexes(bytes: Uint8Array, decode: (bytes: Uint8Array) => number[], count: number): boolean {
  const indexes = decoded('a list of leaves or slots', bytes, decode);
  return indexes.every((index) => index < count) && new Set(indexes).size === indexes.length;
}

const isMember = (member: RingMember): boolean =>
  isId(member?.node) &&
  isId(member.zone) &&
  isText(member.host, HOST_MAX_LENGTH) &&
  isInteger(member.port, 0, 0xffff) &&
  Number.isFinite(member.weight) &&
  member.weight >= 0;

const isRing = (members: readonly RingMember[]): boolean =>
  isList(members, SLOT_COUNT, isMember) &&
  members.some(({ weight }) => weight > 0) &&
  new Set(members.map(({ node }) => node)).size === members.length;

/** A vote stores the membership in one record, together with two ballots. */
function isMembership(bytes: Uint8Array): boolean {
  if (!isBytes(bytes, MAX_VALUE_BYTES / 2)) return false;
  const { epoch, members, next } = decoded('the membership', bytes, decodeMembership);
  return epoch <= EPOCH_MAX && isRing(members) && (next === null || isRing(next));
}

const PEER: Checks<PeerRequest> = {
  apply: (request) => isRowKey(request) && isTracking(request.tracking),
  keep: (request) => isRowKey(request) && isId(request.owner),
  digest: isRowKey,
  pull: isRowKey,
  push: (request) => isRowKey(request) && isTracking(request.tracking),
  decree: (request) =>
    isRowKey(request) &&
    isWellFormedDot(request.decree) &&
    isBallot(request.ballot) &&
    request.ballot.round > 0 &&
    (request.value === undefined || (isBytes(request.value, PROPOSAL_MAX_BYTES) && decodes(request.value, decodeDelta))),
  hints: ({ hints }) => isList(hints, ELEMENTS_MAX, isBytes),
  tree: ({ from, question }) => isId(from) && decodes(question, (bytes) => answerDiff({ hash: emptyHash }, bytes)),
  leaves: ({ from, leaves, after, lag = 0 }) =>
    isId(from) && Number.isFinite(lag) && lag <= 1 && isCursor(after) && areIndexes(leaves, decodeLeaves, LEAF_COUNT),
  slots: ({ slots, after, hash }) =>
    isCursor(after) && (hash === undefined || isBytes(hash)) && areIndexes(slots, decodeSlots, SLOT_COUNT),
  stream: ({ ranges, held, after, isSorted = false }) =>
    typeof isSorted === 'boolean' && isCursor(after) && decodes(ranges, decodeRanges) && decodes(held, decodeLeafRows),
  witness: ({ from, claim }) => isId(from) && isInteger(claim?.generation) && isHex(claim.id) && isInteger(claim.lsn),
  ping: ({ from, confirmed, isAtReserve = false }) =>
    typeof isAtReserve === 'boolean' && (from === undefined || isId(from)) && (confirmed === undefined || areSerials(confirmed)),
  rounds: () => true,
  gossip: ({ digest }) =>
    isEpoch(digest) &&
    isBytes(digest.adopted) &&
    (digest.offer === undefined || (isId(digest.offer?.from) && areNames(digest.offer.features))),
  learn: ({ membership }) => isMembership(membership),
  promise: ({ follows, ballot }) => isEpoch(follows) && isBallot(ballot),
  accept: ({ follows, ballot, value }) => isEpoch(follows) && isBallot(ballot) && isMembership(value),
  progress: ({ probe }) => probe === undefined || isList(probe, SLOT_COUNT, isMember),
};

const REGION: Checks<RegionRequest> = {
  compare: ({ slots, hashes }) =>
    (isText(slots, 128) || (isBytes(slots) && slots.length === SLOT_COUNT / 8)) &&
    decodes(hashes, (bytes) => answerQuestion(emptyHash, bytes)),
  list: ({ leaves, after }) => isCursor(after) && areIndexes(leaves, decodeLeaves, LEAF_COUNT),
  pull: ({ rows }) => isList(rows, ELEMENTS_MAX, (each) => isRowKey({ table: each?.[0], row: each?.[1] }) && isBytes(each[2])),
  fetch: (request) => isRowKey(request) && decodes(request.knowledge, decodeKnowledge),
  ping: () => true,
  ship: ({ shipment }) => isBytes(shipment),
  ring: () => true,
};

const isPart = (part: RowPart): boolean => isRowKey(part) && isBytes('difference' in part ? part.difference : part.record);

const RESTORE: Checks<RestoreRequest> = {
  inspect: ({ activate }) => areNames(activate),
  merge: ({ epochMark, parts }) => isInteger(epochMark) && isList(parts, PARTS_MAX_COUNT, isPart) && parts.length > 0,
};

const isBackupName = (value: unknown): boolean => typeof value === 'string' && /^[\w-]{1,64}$/.test(value);
const isMark = (mark: Mark): boolean => isBackupName(mark?.id) && isInteger(mark.sentAtMs);

export const isHistory = (record: HistoryRecord): boolean =>
  isId(record?.id) &&
  isText(record.location, LOCATION_MAX_LENGTH) &&
  isInteger(record.number) &&
  isList(record.marks, HISTORY_MARKS_MAX_COUNT, isId);

const BACKUP: Checks<BackupRequest> = {
  begin: () => true,
  standing: () => true,
  end: () => true,
  mark: ({ mark }) => isMark(mark),
  remember: ({ records }) => isList(records, HISTORIES_MAX, isHistory),
  completed: ({ mark }) => isMark(mark),
  read: ({ name, offset, length, known }) =>
    isBackupName(name) && isInteger(offset) && isInteger(length, 0, PIECE_MAX_BYTES) && (known === undefined || isBytes(known)),
};

function passes<Request extends { readonly kind: string }>(checks: Checks<Request>, request: Request): boolean {
  const kind: Request['kind'] = request?.kind;
  return typeof kind === 'string' && Object.hasOwn(checks, kind) && checks[kind](request);
}

/** Throws REQUEST_INVALID, like the functions below. */
export const checkPeerRequest = (request: PeerRequest): void =>
  check(passes(PEER, request) && Number.isSafeInteger(request.epoch), 'invalid or unknown peer request');

export const checkRegionRequest = (request: RegionRequest): void =>
  check(
    passes(REGION, request) && (request.epoch === undefined || isInteger(request.epoch)),
    'invalid or unknown region request',
  );

export const checkRestoreRequest = (request: RestoreRequest): void => check(passes(RESTORE, request), 'invalid restore request');

export const checkBackupRequest = (request: BackupRequest): void =>
  check(passes(BACKUP, request) && isBackupName(request.run), 'invalid backup request');
