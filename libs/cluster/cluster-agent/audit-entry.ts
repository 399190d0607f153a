/** Turns an admin call into an entry of the audit log. */
import { type AuditedCall, type AuditEntry, TOKEN_CALLER } from '@app/admin-api';

const TEXT_MAX = 500;
/** The values of fields with these names are not recorded. */
const SECRET_FIELD = /(?:key|secret|token|password)s?$/i;

/** @param via the name of the process that received the call */
export function auditEntryOf({ caller, method, url, body, outcome }: AuditedCall, via: string, nowMs: number): AuditEntry {
  const json = JSON.stringify(body, (field, value: unknown) => {
    // An operator is authenticated, so the author that the body claims would only mislead.
    if (field === 'by' && caller.role === 'admin' && caller.name !== TOKEN_CALLER.name) return undefined;
    return SECRET_FIELD.test(field) && value !== null ? '***' : value;
  });
  return {
    at: new Date(nowMs).toISOString(),
    by: caller.name,
    via,
    call: `${method} ${url}`.slice(0, TEXT_MAX),
    ...(body !== undefined && { body: json.slice(0, TEXT_MAX) }),
    outcome,
  };
}
