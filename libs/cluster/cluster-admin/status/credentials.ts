/** Describes the credentials of applications for `triptych status`, and names the applications that run without one. */
import type { ApplicationRights } from '@app/admin-api';
import { counted } from '@app/terminal';
import { applicationsOf } from './applications.js';
import type { Survey } from './survey.js';

export function rightsText({ read, write, privacy }: ApplicationRights): string {
  const rights = [
    ...(write.length > 0 ? [`writes ${write.join(', ')}`] : []),
    ...(read.length > 0 ? [`reads ${read.join(', ')}`] : []),
    ...(privacy ? ['exports and erases users'] : []),
  ];
  return rights.join('; ') || 'uses no lists';
}

/** Returns the command that creates a credential with these rights. Without any list, it would copy those of another credential. */
export function invitationOf({ application, read, write, privacy }: ApplicationRights): string {
  const lists = [...(read.length > 0 ? [`--read ${read.join()}`] : []), ...(write.length > 0 ? [`--write ${write.join()}`] : [])];
  return `triptych invite --application ${application} ${lists.join(' ') || "--read ''"}${privacy ? ' --privacy' : ''}`;
}

export const secretsWarning = (application: string): string =>
  `${application} has the cluster's token secrets from --keep-sessions, so it can forge writes to any list: ` +
  'run triptych rotate token-secret in each region, and later again with --retire';

export function credentialLines(survey: Survey): string[] {
  const { processes, credentials = [], secretHolders = [] } = survey.record;
  const described = credentials.map((credential) => {
    const { id, application, createdAt } = credential;
    const replicas = counted(processes.filter(({ credentialId }) => credentialId === id).length, 'replica');
    return `application ${application}: credential ${id} of ${createdAt.slice(0, 10)}, ${replicas}, ${rightsText(credential)}`;
  });
  const unlimited = applicationsOf(survey).filter((application) =>
    processes.some(({ name, replicaOf }) => !replicaOf && application.processes.includes(name)),
  );
  const advice = "has all of a gateway's rights: limit them with triptych invite --application (docs/operate/upgrade.md)";
  return [...described, ...secretHolders.map(secretsWarning), ...unlimited.map(({ name }) => `${name} ${advice}`)];
}
