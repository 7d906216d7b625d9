/**
 * The steps that configure each kind of witness, including creating its resource, as
 * Set-ClusterQuorum does.
 */
import {
  combine,
  offlineResource,
  onlineResource,
  setQuorum,
  setResourceParameter,
  waiting,
  WITNESS_WAIT_S,
  type Action,
  type QuorumModel,
} from '../api/actions';
import { action, deleteResource, request } from '../api/admin-actions';

export const SHARE_TYPE = 'File Share Witness';
export const CLOUD_TYPE = 'Cloud Witness';
/** Long enough for an unreachable endpoint to be reported. */
const CLOUD_TIMEOUT_MS = 90_000;

export interface WitnessChange {
  action: Action;
  /** The name of the new witness resource. */
  resource?: string;
  /** Restores the previous configuration after `action` has failed. */
  undo?: Action;
}

const steps = (...parts: Action[]) => combine('Apply', 'Configure the witness', parts);

export const removeWitnessResource = (name: string): Action =>
  steps(waiting(offlineResource(name)), deleteResource(name));

/** Uses a Physical Disk resource. With `spareDisk`, the resource is first created for that disk. */
export function useDisk(model: QuorumModel, resource: string, spareDisk?: string): WitnessChange {
  const prepare =
    spareDisk === undefined
      ? onlineResource(resource)
      : action(
          '',
          '',
          ['disk add', spareDisk, '--name', resource],
          request('POST', ['disks', spareDisk, 'resource'], { Name: resource }),
        );
  return { resource, action: steps(waiting(prepare), setQuorum(model, resource)) };
}

const activateShare = (name: string) =>
  steps(waiting(onlineResource(name)), setQuorum('NodeAndFileShareMajority', name));

export function createShare(path: string, group: string): WitnessChange {
  const resource = SHARE_TYPE;
  const create = action(
    '',
    '',
    [
      'resource create',
      resource,
      '--group',
      group,
      '--type',
      SHARE_TYPE,
      '--param',
      `SharePath=${path}`,
    ],
    request('POST', ['resources'], {
      Name: resource,
      Group: group,
      ResourceType: SHARE_TYPE,
      Parameters: { SharePath: path },
    }),
  );

  return {
    resource,
    action: steps(create, activateShare(resource)),
    undo: removeWitnessResource(resource),
  };
}

/**
 * A cluster has at most one File Share Witness resource, so an existing one is given the new path.
 */
export function moveShare(
  path: string,
  current: { name: string; path: string; isWitness: boolean },
): WitnessChange {
  const resource = current.name;
  const setPath = (value: string) =>
    steps(waiting(offlineResource(resource)), setResourceParameter(resource, 'SharePath', value));
  const change = steps(setPath(path), activateShare(resource));
  if (!current.isWitness) return { resource, action: change, undo: setPath(current.path) };

  // Stop using the witness while its path changes.
  return {
    resource,
    action: steps(setQuorum('NodeMajority'), change),
    undo: steps(setPath(current.path), activateShare(resource)),
  };
}

export interface StorageAccount {
  AccountName: string;
  AccessKey: string;
  Endpoint: string;
}

/**
 * Creates a Cloud Witness resource and uses it. Without an account, a lab uses its own witness
 * server.
 */
export function createCloudWitness(resource: string, account?: StorageAccount): WitnessChange {
  // Commands are shown on screen, so the key is not part of the command.
  const options =
    account === undefined
      ? []
      : [
          '--account-name',
          account.AccountName,
          '--access-key-file',
          'KEY_FILE',
          '--endpoint',
          account.Endpoint,
        ];

  const requests = [
    request('PUT', ['quorum', 'cloud-witness'], { Name: resource, ...account }, '?wait=60'),
    request('PUT', ['quorum'], { QuorumResource: resource }, `?wait=${WITNESS_WAIT_S}`),
  ].map((each) => ({ ...each, timeoutMs: CLOUD_TIMEOUT_MS }));
  return {
    resource,
    action: action('Apply', '', ['quorum set', '--cloud-witness', ...options], ...requests),
    undo: removeWitnessResource(resource),
  };
}
