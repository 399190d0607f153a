/** An application's code writes the report of its replica, and must not be able to break `triptych status` with it. */
import { z } from 'zod';
import type { GatewayReport } from '@app/admin-api';

const line = z.string().transform((text) => text.replaceAll(/\p{Cc}/gu, ' ').slice(0, 500));

const Report = z.object({
  release: line.nullable(),
  application: line.nullable(),
  isEmbedded: z.boolean(),
  declaredLimits: z.array(z.object({ list: line, keepNewest: z.int().optional(), expireAfterMs: z.int().optional() })).optional(),
  isOpen: z.boolean().optional(),
  isOpenByChoice: z.boolean().optional(),
  draining: z.boolean(),
  drained: z.boolean(),
  settingsVersion: z.int().nullable(),
  obstacle: line.nullable(),
  notReadyReason: line.nullable(),
  problems: z.array(z.object({ kind: line, detail: line })).max(100),
  store: z
    .object({ nodes: z.array(z.object({ node: line, connection: line })) })
    .transform((store) => ({ ...store, circuits: [] })),
});

/** Returns the fields that the verdicts need, or null if they are malformed. */
export const checkedReplicaReport = (report: unknown): GatewayReport | null => Report.safeParse(report).data ?? null;
