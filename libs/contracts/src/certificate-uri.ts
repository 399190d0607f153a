/** The process to which a cluster certificate was issued. */
export interface CertifiedName {
  readonly clusterId: string;
  /** The role that the process declares in its handshake, such as 'store' or 'gateway'. */
  readonly role: string;
  readonly name: string;
}

/** Returns the URI that identifies a process (`triptych://CLUSTER/store/a1`) or a cluster's CA (`triptych://CLUSTER`). */
export function certificateUri({ clusterId, ...process }: CertifiedName | Pick<CertifiedName, 'clusterId'>): string {
  return `triptych://${clusterId}${'name' in process ? `/${process.role}/${process.name}` : ''}`;
}
