<?xml version="1.0" encoding="UTF-8"?>
{#- The schema of Jenkins' xUnit plugin refuses `skipped` on the root element. #}
<testsuites name="{{ name }}" tests="{{ total.tests }}" failures="{{ total.failures }}" errors="{{ total.errors }}" time="{{ self::seconds(time) }}">
{%- for suite in suites %}
    {%- let counts = suite.counts() %}
    <testsuite name="{{ suite.name }}" tests="{{ counts.tests }}" skipped="{{ counts.skipped }}" errors="{{ counts.errors }}" failures="{{ counts.failures }}"
        {%- if let Some(timestamp) = suite.timestamp() %} timestamp="{{ timestamp }}"{% endif %}
        {%- if let Some(time) = suite.time %} time="{{ self::seconds(time) }}"{% endif %}>
        {%- if !suite.properties.is_empty() %}
        <properties>
            {%- for (name, value) in suite.properties %}
            <property name="{{ name }}" value="{{ value }}"/>
            {%- endfor %}
        </properties>
        {%- endif %}
        {%- for case in suite.cases %}
        <testcase name="{{ case.name }}" classname="{{ case.class }}"
            {%- if case.problem.is_none() && case.output.is_none() %}/>{% else %}>
            {%- if let Some(problem) = case.problem %}
            <{{ problem.severity.element() }} message="{{ problem.message }}" type="{{ problem.kind }}">{{ problem.description }}</{{ problem.severity.element() }}>
            {%- endif %}
            {%- if let Some(output) = case.output %}
            <system-out>{{ output }}</system-out>
            {%- endif %}
        </testcase>
            {%- endif %}
        {%- endfor %}
        {%- if let Some(output) = suite.output %}
        <system-out>{{ output }}</system-out>
        {%- endif %}
    </testsuite>
{%- endfor %}
</testsuites>
