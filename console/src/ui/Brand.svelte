<script lang="ts">
  const NAME = 'paycore';
</script>

<p>
  <svg viewBox="0 0 32 32" aria-hidden="true"><path d="M16 1a15 15 0 1 0 0 30 15 15 0 0 0 0-30zM11 11h10v10H11z" /></svg>
  {NAME}
</p>

<style>
  p { display: flex; align-items: center; gap: 0.5rem; padding-left: 0.4rem; font-size: 1.2rem; font-weight: 700; letter-spacing: -0.03em; }
  svg { width: 1.55rem; fill: var(--accent-fill); fill-rule: evenodd; }
</style>
