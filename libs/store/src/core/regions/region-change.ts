/**
 * The epochs that link a region, unlink it, or let this region serve clients. Each side records its own half of a link, so no
 * change needs a vote from another region (G8).
 */
import { ID_PATTERN } from '@app/contracts';
import { REGIONS_FEATURE } from '../membership/features.js';
import {
  type ChangeRejection,
  type ChangeVerdict,
  type Contact,
  type Membership,
  type RegionLink,
  type Regions,
  rejected,
  withEntry,
} from '../membership/membership.js';
import { regionTagOf } from './region-tag.js';

export interface RegionIdentity {
  /** The operator's name for the region. */
  readonly name: string;
  readonly clusterId: string;
  /** Identifies the key of the row hashes. It is equal in all regions of a store, and is the cluster id of the first region. */
  readonly storeId: string;
}

export type RegionChange =
  /** Adds a link, or replaces the name and contacts of the link to the same cluster. */
  | { readonly kind: 'link'; readonly link: RegionLink & RegionIdentity }
  | { readonly kind: 'unlink'; readonly name: string }
  /** `force` skips the check that the region has copied the data of the other regions. */
  | { readonly kind: 'serve'; readonly force?: boolean };

/** Each node keeps connections to every node of every linked region. */
export const LINKS_MAX = 7;

/** A region that was added to an existing store rejects clients until an epoch marks it as serving (G9). */
export const isJoining = ({ clusterId, storeId }: Omit<RegionIdentity, 'name'>, membership: Membership | null): boolean =>
  storeId !== clusterId && membership?.regions?.isServing !== true;

export const isSameContact = (a: Contact, b: Contact): boolean => a.node === b.node && a.host === b.host && a.port === b.port;

/** Returns whether at most half of a link's contacts are among the region's current addresses. */
export const isOutdated = ({ contacts }: RegionLink, current: readonly Contact[]): boolean =>
  2 * contacts.filter((contact) => current.some((other) => isSameContact(contact, other))).length <= contacts.length;

/** Returns the next epoch, or `now` itself if the change is already in effect. */
export function changeRegions(
  now: Membership,
  own: RegionIdentity,
  change: RegionChange,
  by: string,
  atMs: number,
): ChangeVerdict {
  const before = now.regions ?? { isServing: !isJoining(own, now), links: [] };
  const problem = change.kind === 'link' ? linkProblem(own, before.links, change.link) : null;
  if (problem !== null) return problem;
  const [regions, what] = regionsAfter(before, change);
  if (JSON.stringify(regions) === JSON.stringify(before)) return { ok: true, membership: now };
  if (now.next !== null)
    return rejected(
      'change-in-progress',
      `a membership change is in progress (${now.history.at(-1)?.what}): wait for it or cancel it`,
    );
  const features = [...new Set([...(now.features ?? []), REGIONS_FEATURE])].sort();
  return { ok: true, membership: { ...withEntry(now, what, by, atMs), features, regions } };
}

function regionsAfter({ isServing, links }: Regions, change: RegionChange): [Regions, string] {
  switch (change.kind) {
    case 'serve':
      return [{ isServing: true, links }, `this region serves clients${change.force === true ? ' (forced)' : ''}`];
    case 'unlink':
      return [
        { isServing, links: links.filter(({ name }) => name !== change.name) },
        `the link to region ${change.name} is removed`,
      ];
    case 'link': {
      const { name, clusterId } = change.link;
      const contacts = change.link.contacts.map(({ node, host, port }) => ({ node, host, port }));
      const others = links.filter((link) => link.clusterId !== clusterId);
      const all = [...others, { name, clusterId, contacts }].sort((a, b) => (a.name < b.name ? -1 : 1));
      return [{ isServing, links: all }, `the link to region ${name} is ${others.length < links.length ? 'updated' : 'added'}`];
    }
  }
}

function linkProblem(
  own: RegionIdentity,
  links: readonly RegionLink[],
  link: RegionLink & RegionIdentity,
): ChangeRejection | null {
  const { name, clusterId, storeId, contacts } = link;
  const malformed = [name, clusterId, ...contacts.map(({ node }) => node)].find((text) => !ID_PATTERN.test(text));
  if (malformed !== undefined)
    return rejected('invalid-link', `malformed name "${malformed}": expected 1 to 128 characters from A-Z a-z 0-9 . _ ~ -`);
  if (clusterId === own.clusterId)
    return rejected('cluster-id-conflict', `both regions have the cluster id ${clusterId}: each region needs its own`);
  if (storeId !== own.storeId)
    return rejected(
      'store-id',
      `region ${name} has the store id ${storeId}, but this region has ${own.storeId}: create the new region with the store id of the existing one`,
    );
  if (name === own.name) return rejected('name-taken', `both regions are named ${name}: each region needs its own name`);
  if (contacts.length === 0) return rejected('invalid-link', `region ${name} has no contact addresses`);
  const others = links.filter((other) => other.clusterId !== clusterId);
  const namesake = others.find((other) => other.name === name);
  if (namesake !== undefined)
    return rejected('name-taken', `the name ${name} belongs to the linked cluster ${namesake.clusterId}: unlink it first`);
  const sameTag = [own, ...others].find((other) => regionTagOf(other.clusterId) === regionTagOf(clusterId));
  if (sameTag !== undefined)
    return rejected(
      'cluster-id-conflict',
      `the cluster ids ${clusterId} and ${sameTag.clusterId} have the same hash: choose another`,
    );
  return others.length >= LINKS_MAX ? rejected('too-many-links', `a region can have at most ${LINKS_MAX} links`) : null;
}
