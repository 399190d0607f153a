/** The messages about a store node's members and regions. */
import type { RingMember } from '@app/contracts';
import type { ChangeStatus, HistoryEntry, MemberChange, RegionsStatus, Survival } from '@app/store';

/** Part of a store node's response to `GET /admin/members`. */
export interface MembersState {
  /** The region of the responding node. */
  readonly region: string;
  readonly epoch: number;
  readonly phase: 'unknown' | 'stable' | 'joint';
  readonly survive: Survival | null;
  readonly members: readonly RingMember[];
  readonly next: readonly RingMember[] | null;
  /** The members that are known to have adopted this epoch. */
  readonly adopted: readonly string[];
  /** Whether the responding node has accepted a proposal for the next epoch. */
  readonly hasVoted: boolean;
  readonly slotsLeft: Readonly<Record<string, number>>;
  readonly change: ChangeStatus | null;
  readonly imbalances: readonly { readonly node: string; readonly share: number; readonly deviation: number }[];
  readonly history: readonly HistoryEntry[];
  readonly waiting: { readonly slots: number; readonly hints: number };
}

export interface MembersRequest {
  readonly change: MemberChange;
  readonly by: string;
  /** The request is rejected in any other epoch. */
  readonly ifEpoch?: number;
}

export interface RegionsReport extends RegionsStatus {
  /** The Unix time on the clock of the responding node. */
  readonly nowMs: number;
}

/** Describes the other region. */
export interface LinkRequest extends Pick<RegionsStatus, 'name' | 'clusterId' | 'storeId'> {
  readonly contacts: readonly { readonly node: string; readonly host: string; readonly port: number }[];
  readonly by?: string;
}
