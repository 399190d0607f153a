import { clientOf, defineList } from '@triptych-queue/triptych/nest';

/** A replicated list for each user. The gateway serves it at /v1/users/{userId}/not-interested. */
export const notInterested = defineList('not-interested', { kind: 'set' });

export class NotInterestedService extends clientOf(notInterested) {}
