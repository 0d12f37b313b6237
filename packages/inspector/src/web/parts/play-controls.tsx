import { playback, speeds } from '../playback.ts';

export function PlayControls() {
  return (
    <>
      <button type="button" className="button play" onClick={() => playback.toggle()} title="Play or pause the visible range (K)">
        {playback.isPlaying ? 'Pause' : 'Play'}
      </button>
      <select
        className="field"
        aria-label="Playback speed"
        value={playback.speed}
        onChange={({ target }) => playback.setSpeed(Number(target.value))}
      >
        {speeds.map((speed) => (
          <option key={speed} value={speed}>
            {speed}×
          </option>
        ))}
      </select>
    </>
  );
}
