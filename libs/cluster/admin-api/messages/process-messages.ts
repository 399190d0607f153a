/** The messages about one process: its keys and faults, and a gateway's services, settings and catalog. */
import type { ChangeRequest, DescribedChange, DescribedSetting } from '@app/settings';
import type { TlsState } from '@app/wire';
import type { GatewayState } from '../admin-state.js';

/** The response of `GET /admin/keys`. */
export interface ProcessKeys {
  /** The first id is that of the signing key. Null if a store node cannot read its secret file. */
  readonly tokenKeyIds: readonly string[] | null;
  /** Whether the token secrets come from the cluster state rather than from TRIPTYCH_SECRET_FILE. */
  readonly hasManagedSecrets: boolean;
  /** Whether the process uses TLS with certificates that the cluster issues. */
  readonly hasManagedCertificates: boolean;
  /** The regions whose token secrets the process also accepts. Absent if there are none. */
  readonly regions?: readonly { readonly name: string; readonly isLinked: boolean }[];
  readonly tls: TlsState | null;
}

/** The delay since the previous call. The first call returns zeros. */
export interface LoopDelay {
  readonly p50Ms: number;
  readonly p99Ms: number;
  readonly maxMs: number;
}

interface LinkFaultRequest {
  readonly peer: string | readonly string[];
  readonly patternPrefix?: string;
  readonly fault: 'hold' | 'drop' | 'refuse' | { readonly delayMs: number; readonly jitterMs?: number; readonly loss?: number };
}

export type MachineFaultRequest =
  | LinkFaultRequest
  | { readonly clockSkewMs: number }
  | { readonly pause: 'stops-clock' }
  | { readonly disk: 'full' };

export interface ServiceFaultRequest {
  readonly service: string;
  readonly share?: number;
  readonly delayMs?: number;
  readonly fail?: boolean;
  readonly requests: 'all' | { readonly tracePrefix: string };
}

export type FaultRequest =
  | (MachineFaultRequest & { readonly leaseMs?: number })
  | (ServiceFaultRequest & { readonly leaseMs: number });

export interface ListedFault {
  readonly id: string;
  /** Only for a service fault. */
  readonly callsHit?: number;
}

/** Declares only the fields that some caller reads. */
export interface ServicesReport extends Pick<GatewayState['store'], 'circuits'> {
  readonly services: readonly { readonly service: string; readonly fallbacks: number }[];
}

export interface GatewaySettings {
  /** Null until the gateway has read the settings. */
  readonly version: number | null;
  readonly settings: readonly DescribedSetting[];
}

export interface SettingsHistory extends Pick<GatewaySettings, 'version'> {
  readonly history: readonly DescribedChange[];
}

export type SettingsRequest = Pick<ChangeRequest, 'set' | 'by' | 'reason'>;

/** docs/reference/catalog-format.md lists the other fields. */
export interface CatalogFilm {
  readonly id: string;
  readonly title: string;
}

export interface EditedFilm {
  readonly result: 'added' | 'changed' | 'unchanged';
  readonly film: CatalogFilm;
}
