import { gatewaySchema, roundRobinSchema, storeSchema } from './process-configuration.js';
import { backupSchema } from './tool-configuration.js';

/** The names of the variables that each program reads. */
export const PROCESS_VARIABLES = {
  store: Object.keys(storeSchema.in.shape),
  gateway: Object.keys(gatewaySchema.in.shape),
  roundRobin: Object.keys(roundRobinSchema.in.shape),
  backup: Object.keys(backupSchema.in.shape),
} as const;
