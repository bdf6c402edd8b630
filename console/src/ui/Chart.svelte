<!-- A line or bar chart. The points are evenly spaced; an undefined one leaves a gap. -->
<script lang="ts">
  import type { Tone } from '../text/labels';

  interface Props {
    /** What the chart shows, in words. */
    title: string;
    /** The first series is filled, and a second one is drawn in the accent colour. */
    series: (number | undefined)[][];
    /** Labels spread along the horizontal axis. */
    ticks: string[];
    format: (value: number) => string;
    shape?: 'area' | 'bars' | 'dots';
    range?: [low: number, high: number];
    zones?: { below: number; tone: Tone; text: string }[];
    /** The tooltip of each bar or dot. */
    captions?: string[];
    height?: number;
  }
  let { title, series, ticks, format, shape = 'area', range, zones = [], captions = [], height = 150 }: Props = $props();

  const [LEFT, TOP, BOTTOM] = [48, 8, 22];
  let width = $state(300);

  /** The next of 2, 4, 6, 8 and 10 times a power of ten, so that its half is round too. */
  function roundUp(value: number): number {
    const unit = 2 * 10 ** Math.floor(Math.log10(value));
    return Math.ceil(value / unit) * unit;
  }

  const [low, high] = $derived(range ?? [0, roundUp(Math.max(1, ...series.flat().map((value) => value ?? 0)))]);
  const slot = $derived((width - LEFT) / (series[0]?.length || 1));
  const x = (index: number) => LEFT + (index + 0.5) * slot;
  const y = (value: number) => TOP + (height - TOP - BOTTOM) * (1 - (Math.min(high, Math.max(low, value)) - low) / (high - low));

  /** The unbroken runs of a series, as paths. */
  function runs(values: (number | undefined)[]): { line: string; area: string }[] {
    const found: number[][] = [];
    values.forEach((value, index) => {
      if (value === undefined) return;
      if (values[index - 1] === undefined) found.push([]);
      found.at(-1)?.push(index);
    });
    return found.map((run) => {
      const line = `M${run.map((index) => `${x(index)} ${y(values[index] ?? 0)}`).join('L')}h0`;
      return { line, area: `${line}V${y(low)}H${x(run[0] ?? 0)}z` };
    });
  }
</script>

<div bind:clientWidth={width}>
  <svg role="img" aria-label={title} {width} {height}>
    {#each zones as { below, tone, text } (tone)}
      <rect class={tone} x={LEFT} y={y(below)} width={Math.max(0, width - LEFT)} height={y(low) - y(below)} />
      <text x={LEFT + 6} y={y(below) + 14}>{text}</text>
    {/each}
    {#each [low, (low + high) / 2, high] as value (value)}
      {#if !zones.length}<path class="grid" d="M{LEFT} {y(value)}H{width}" />{/if}
      <text x={LEFT - 8} y={y(value) + 4} text-anchor="end">{format(value)}</text>
    {/each}
    {#each ticks as tick, index (index)}
      {const part = $derived(index / Math.max(1, ticks.length - 1))}
      <text x={LEFT + part * (width - LEFT)} y={height - 4} text-anchor={part === 0 ? 'start' : part === 1 ? 'end' : 'middle'}>{tick}</text>
    {/each}
    {#each series as values, rank (rank)}
      <g class={rank ? 'second' : 'first'}>
        {#each shape === 'bars' ? [] : runs(values) as { line, area }, index (index)}
          {#if shape === 'area' && rank === 0}<path class="area" d={area} />{/if}
          <path class="line" d={line} />
        {/each}
        {#each shape === 'area' ? [] : values as value, index (index)}
          {#if value !== undefined && shape === 'bars'}
            <rect x={x(index) - slot * 0.35} y={y(value)} width={Math.max(0, slot * 0.7)} height={y(low) - y(value)} rx="2"><title>{captions[index]}</title></rect>
          {:else if value !== undefined}
            <circle cx={x(index)} cy={y(value)} r="3.5"><title>{captions[index]}</title></circle>
          {/if}
        {/each}
      </g>
    {/each}
  </svg>
</div>

<style>
  div { overflow: hidden; }
  svg { display: block; }
  text { fill: var(--muted); font-size: 0.7rem; }
  g { fill: currentColor; }
  .first { color: var(--series); }
  .second { color: var(--accent); }
  .grid { stroke: var(--rule); }
  .line { fill: none; stroke: currentColor; stroke-width: 2; stroke-linecap: round; stroke-linejoin: round; }
  .area { opacity: 0.13; }
  .good { fill: var(--good-wash); }
  .warn { fill: var(--warn-wash); }
  .bad { fill: var(--bad-wash); }
</style>
