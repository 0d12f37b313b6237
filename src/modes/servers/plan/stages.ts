/** Splits a change of the host list into stages. At most one control seat is ever without an established host. */
import { RegentError } from '../../../domain/errors.ts';
import { controlHostCount, isControlHost, type Host } from '../deployment.ts';

export interface Members {
  readonly hosts: readonly Host[];
  readonly departed: readonly Host[];
  readonly joining: readonly number[];
}

export interface Stage extends Members {
  /** The hosts that this stage removes. */
  readonly leaving: readonly Host[];
}

const byIndex = (hosts: readonly Host[]): readonly Host[] => hosts.toSorted((one, other) => one.index - other.index);
const includes = (hosts: readonly Host[], { index }: Host): boolean => hosts.some((host) => host.index === index);

export function firstStage(listed: readonly Host[]): Stage {
  const hosts = listed.map((host, position) => (position < controlHostCount ? { ...host, seat: position + 1, isInitial: true } : host));
  return { hosts, departed: [], joining: [], leaving: [] };
}

/**
 * The first stage adds all new hosts, drops the dead ones and finishes an interrupted change. Then each live host leaves in a stage of
 * its own, when its containers have somewhere to go.
 *
 * @param listed the wanted hosts; new ones have no seat
 * @param reachable indexes of the unlisted hosts that respond
 * @throws {RegentError} `REGENT_QUORUM_LOST`
 */
export function planStages(current: Members, listed: readonly Host[], reachable: readonly number[]): readonly Stage[] {
  const unlisted = current.hosts.filter((host) => !includes(listed, host));
  const live = unlisted.filter(({ index }) => reachable.includes(index) && !current.joining.includes(index));
  const dropped = unlisted.filter((host) => !live.includes(host));
  const vacant = current.hosts.filter((host) => isControlHost(host) && (dropped.includes(host) || current.joining.includes(host.index)));
  if (vacant.length > 1)
    throw new RegentError(
      'REGENT_QUORUM_LOST',
      `the control hosts ${vacant.map(({ ssh }) => ssh).join(' and ')} are unreachable, empty or still joining, so there is no quorum`,
      {
        next: 'No host was changed. Bring one back with its data, or run `./regent restore --config FILE` with empty servers.',
      },
    );

  const without = ({ hosts, departed, joining }: Members, leaving: readonly Host[]): Stage => {
    const seat = leaving.find(isControlHost)?.seat ?? null;
    const staying = hosts.filter((host) => !includes(leaving, host));
    const candidates = seat === null ? [] : staying.filter((host) => !isControlHost(host) && includes(listed, host));
    const successor = candidates.find(({ ssh }) => ssh === leaving.find(isControlHost)?.ssh) ?? candidates.at(-1);
    return {
      hosts: staying.map((host) => (host === successor ? { ...host, seat } : host)),
      departed: [...departed, ...leaving],
      joining: staying.filter((host) => host === successor || joining.includes(host.index)).map(({ index }) => index),
      leaving,
    };
  };

  const added = listed.filter((host) => !includes(current.hosts, host)).map(({ index }) => index);
  let stage = without(
    { hosts: byIndex([...listed, ...live]), departed: current.departed, joining: [...current.joining, ...added] },
    dropped,
  );
  const stages = [stage];
  for (const host of live) stages.push((stage = without({ hosts: stage.hosts, departed: [], joining: [] }, [host])));
  return stages;
}
