import type { Backup } from '../../domain/backup/backups.ts';

export const formatTime = (atMs: number): string => `${new Date(atMs).toISOString().slice(0, 19)}Z`;

export function formatSize(bytes: number): string {
  const mib = bytes / 1024 ** 2;
  return mib < 1024 ? `${mib.toFixed(1)} MiB` : `${(mib / 1024).toFixed(1)} GiB`;
}

export const describeBackup = ({ id, cluster, atMs, bytes }: Backup): string =>
  `backup ${id} of ${cluster} (${formatTime(atMs)}, ${formatSize(bytes)})`;
